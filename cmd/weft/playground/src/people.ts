// The people panel: who is here, whom to follow, and the local user's name and colour.
import { isolated, plain } from './bidi'
import { longestName, type Me, saveMe } from './me'
import { colours, ink, onThemeChange } from './palette'
import type { Other, Presence } from './presence'
import type { Session } from './session'
import { element, newSwatch, press } from './ui'

/** The maximum number of faces shown; the rest appear as a count. */
const mostFaces = 4

export class People {
  private readonly panel = element('#profile')
  private readonly button = element('#people')
  private shown = ''

  constructor(
    private readonly me: Me,
    private readonly session: Session,
    private readonly presence: Presence,
  ) {
    const { panel, button } = this
    const input = element<HTMLInputElement>('#my-name')
    input.maxLength = longestName
    input.value = me.name
    input.addEventListener('input', () => this.introduce({ name: input.value.trim() || 'Somebody' }))
    panel.addEventListener('keydown', (e) => {
      if (e.key === 'Escape' || (e.key === 'Enter' && e.target === input)) this.open(false)
    })
    button.addEventListener('click', () => this.open(Boolean(panel.hidden)))
    addEventListener('pointerdown', (e) => {
      if (e.target instanceof Node && !panel.contains(e.target) && !button.contains(e.target)) this.open(false)
    })
    colours.slice(1).forEach((colour, i) => {
      const swatch = newSwatch(colour.name, `my-colour-${i + 1}`)
      swatch.addEventListener('click', () => this.introduce({ colour: i + 1 }))
      element('#my-colours').append(swatch)
    })
    // Navigating by hand stops following.
    for (const type of ['pointerdown', 'wheel']) element('#paper').addEventListener(type, () => presence.follow(null))
    for (const id of ['#zoom', '#back', '#following']) element(id).addEventListener('click', () => presence.follow(null))
    presence.onChange = () => this.settleColour()
    onThemeChange(() => (this.shown = ''))
  }

  /** Updates the panel; called once per frame. */
  refresh(): void {
    const { others, following } = this.presence
    const count = Math.max(1, this.session.link.sessions)
    const now = JSON.stringify([count, following, this.me, others.map(({ id, name, colour }) => [id, name, colour])])
    if (now === this.shown) return
    this.shown = now
    const { button } = this
    button.dataset.count = String(count)
    button.title = `${[this.me, ...others].map((one) => isolated(one.name)).join(', ')}. Click to follow somebody or change your name.`
    element('#people-count').textContent = String(count)
    element('#people-word').textContent = count === 1 ? 'person here' : 'people here'
    this.showFaces([this.me, ...others])
    const focused = document.activeElement?.closest('li')?.dataset.id
    element('#everybody').replaceChildren(...others.map((other) => this.newRow(other)))
    if (focused) document.querySelector<HTMLElement>(`li[data-id="${focused}"] button`)?.focus()
    const leader = others.find((other) => other.id === following)
    element('#following').hidden = !leader
    if (leader) element('#following').textContent = `Following ${isolated(leader.name)} · Stop`
    press(element('#my-colours'), this.me.colour, 1)
    document.querySelectorAll<HTMLButtonElement>('#my-colours button').forEach((swatch, i) => {
      swatch.disabled = others.some((other) => other.colour === i + 1)
    })
  }

  private open(open: boolean): void {
    this.panel.hidden = !open
    this.button.setAttribute('aria-expanded', String(open))
    // On a phone, the keyboard would cover the page.
    if (open && matchMedia('(pointer: fine)').matches) element<HTMLInputElement>('#my-name').select()
  }

  private introduce(change: Partial<Me>): void {
    Object.assign(this.me, change)
    saveMe(this.me)
    if (change.name) this.session.rename(change.name)
    this.presence.introduce(this.me)
  }

  /** If two people share a colour, the later arrival switches, in this room only. */
  private settleColour(): void {
    const colour = this.presence.colourFor(this.me)
    if (colour === this.me.colour) return
    this.me.colour = colour
    this.presence.introduce(this.me)
  }

  private showFaces(faces: Me[]): void {
    const shown = faces.length > mostFaces ? faces.slice(0, mostFaces - 1) : faces
    const row = shown.map((face) => newFace(initials(face.name), ink(face.colour)))
    if (shown.length < faces.length) row.push(newFace(`+${faces.length - shown.length}`, ''))
    element('#faces').replaceChildren(...row)
  }

  private newRow({ id, name, colour }: Other): HTMLElement {
    const row = document.createElement('li')
    row.dataset.testid = 'person'
    row.dataset.id = String(id)
    const words = document.createElement('span')
    words.textContent = plain(name)
    const follow = document.createElement('button')
    const following = this.presence.following === id
    follow.type = 'button'
    follow.dataset.testid = 'follow'
    follow.textContent = following ? 'Following' : 'Follow'
    follow.setAttribute('aria-label', `Follow ${name}`)
    follow.setAttribute('aria-pressed', String(following))
    follow.addEventListener('click', () => this.presence.follow(following ? null : id))
    row.append(newFace(initials(name), ink(colour)), words, follow)
    return row
  }
}

function newFace(text: string, colour: string): HTMLElement {
  const face = document.createElement('span')
  face.className = 'face'
  face.textContent = text
  if (colour) face.style.setProperty('--person', colour)
  return face
}

function initials(name: string): string {
  const words = plain(name).trim().split(/\s+/)
  const letters = words.length > 1 ? [words[0]!, words.at(-1)!] : [words[0] ?? '?']
  return letters.map((word) => Array.from(word)[0] ?? '').join('').toUpperCase()
}
