// Plays the typists' stories; ../../README.md has the options. Usage: node typists.js single|cluster STORIES
import { randomInt } from 'node:crypto'
import { clock } from '../browser/clock'
import { Failure } from '../failure'
import { modeNamed } from '../modes'
import { ProcessSite } from '../site/processes'
import { SimulatedSite, endSimulator } from '../site/simulated'
import { TypistsStory } from './story'

const { TYPISTS_SEED, TYPISTS_SEEDS, TYPISTS_TRACE, WEFT_BIN } = process.env
const mode = modeNamed(process.argv[2])
const first = TYPISTS_SEED === 'fresh' ? randomInt(1e9) : Number(TYPISTS_SEED ?? 0)
const count = Number(TYPISTS_SEEDS ?? (/^\d+$/.test(TYPISTS_SEED ?? '') ? 1 : process.argv[3]))
const trace = TYPISTS_TRACE ? (line: string) => console.log(clock.now, line) : undefined

console.error = () => {} // the module logs its errors, which the stories get as events
let [failed, letters] = [0, 0]
for (let seed = first; seed < first + count; seed++) {
  const site = mode.site === 'simulated' ? new SimulatedSite(mode) : new ProcessSite(mode, WEFT_BIN!)
  const story = new TypistsStory(site, seed, trace)
  try {
    await story.play()
  } catch (error) {
    failed++
    console.log(`TYPISTS_SEED=${seed} fails in mode ${mode.name}: ${error instanceof Failure ? `${error.law}: ${error.message}` : (error as Error).stack}`)
  } finally {
    site.close()
  }
  letters += story.ledger.letters
}
endSimulator()
console.log(`The typists have typed ${letters} letters in mode ${mode.name}, from seed ${first} on.\n${count - failed} passed, ${failed} failed`)
process.exit(failed > 0 || !(count > 0) ? 1 : 0)
