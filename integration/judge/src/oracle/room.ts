// The oracle of the stored room. It is told of every change, and judges the document after each.
import { isBufferDelta } from '@woven-ecs/canvas-store'
import type { Allowances } from '../allowances'
import { boardKey, roles } from '../app'
import { backendClient } from '../backend'
import type { Backend, Snapshot } from '../backend'
import type { Client } from '../browser/network'
import { Page, isAnswer } from '../browser/page'
import { Failure, refute } from '../failure'
import { hidLostLock } from '../signs'
import type { Frame } from '../site/site'
import type { Name } from '../table'
import { describe, differences, equal, filtered, idOf, isEmpty, isMark, json, mapValues, valueIn, viewOf } from '../view'
import type { Difference, Patch, View } from '../view'
import { Marks, judgeAuthors, signatureOf } from './authors'
import type { Return, RoomFinding } from './findings'
import { Model, componentOf, emptyCopy, lastEdit } from './model'
import type { Copy } from './model'
import { staleKeys } from './conditions'
import { Receipts } from './receipts'
import { withinRole, yieldingTo } from './resync'
import { Permissions } from './roles'
import { RuledChange, asStored, isLax } from './rules'
import { Timeline } from './timeline'
import type { Cause, Moment } from './timeline'

export class RoomOracle {
  readonly model = new Model()
  readonly timeline = new Timeline()
  /** The patches that the room has taken since the screens were last judged. */
  taken: Patch[] = []
  /** The room as each page showed it when it was last judged, and the page's timestamp then. */
  readonly #shown = new Map<Page, { moment: Moment; lastTimestamp: number }>()
  readonly marks = new Marks()
  readonly #receipts = new Receipts()
  readonly #returns = new Map<Client, Return>()
  readonly #wrongValues = new Map<string, Name>()
  /** The links that the rules have cleared in an answer to a resync, each with the timestamp of that change. */
  readonly #clearedLinks = new Set<string>()
  /** The components that an import has left out because the room was full, each with the timestamp of its tombstone. */
  readonly #leftOut = new Set<string>()

  constructor(
    readonly backend: Backend,
    readonly allowances: Allowances,
  ) {}

  get now(): Moment {
    return this.timeline.now
  }

  /** Notes that a page shows the room. */
  shows(page: Page): void {
    this.#shown.set(page, { moment: this.now, lastTimestamp: page.lastTimestamp })
  }

  /** Returns the room as a page saw it last, if it ever did. */
  heldBy(page: Page, lastTimestamp = page.lastTimestamp): Moment | undefined {
    if (lastTimestamp === 0) return undefined
    const shown = this.#shown.get(page)
    return shown?.lastTimestamp === lastTimestamp ? shown.moment : this.timeline.moments.find(({ snapshot }) => snapshot.timestamp === lastTimestamp)
  }

  /** Returns the part of a patch that a client may write. */
  permitted(client: Pick<Client, 'name' | 'role' | 'writes'>, patch: Patch, { state, authors }: Pick<Snapshot, 'state' | 'authors'> = this.now.snapshot, resent = false): Patch {
    if (!client.writes) return {}
    return this.backend.site.mode.roles ? this.#permissions(state, authors, resent).permitted(client, patch) : patch
  }

  #permissions(state: Patch, authors: Snapshot['authors'], resent: boolean): Permissions {
    return new Permissions(state, authors, { signed: (key) => signatureOf(key, this.now), resent })
  }

  /** Judges the room after a client's message. */
  async handled(client: Client, frame: Frame, answered: boolean): Promise<void> {
    const module = client instanceof Page && client.traits.module
    this.marks.note(client, frame)
    if (module && frame.lastTimestamp === 0) return // it has nothing to supply, or has just answered
    if (frame.type === 'reconnect' && client instanceof Page && client.writes && roles[client.role]) {
      this.#returns.set(client, { page: client, held: this.heldBy(client, frame.lastTimestamp), pending: {}, refused: {} })
    }
    const [patch] = frame.documentPatches?.map((sent) => filtered(sent, (_, key) => !isMark(key))) ?? []
    if (!patch) return
    const [after, returned] = [await this.backend.document(), this.#returns.get(client)]
    if (!answered && after.timestamp === this.now.snapshot.timestamp) return
    if (returned && isAnswer(frame)) return this.#takeAnswer(returned, patch, after)

    const before = this.now
    const isStale = this.#receipts.contradict(client, frame) || staleKeys(before.snapshot.state, frame.expect).length > 0
    const taken = this.#edit(client, module && (isStale || this.#receipts.cover(client, frame)) ? {} : this.permitted(client, patch), after)
    this.#judge(after, { kind: 'edit', author: client.name, offline: frame.type === 'reconnect' ? patch : undefined }, client.route.node)
    if (module && after.timestamp !== before.snapshot.timestamp) this.#receipts.add(client, frame, this.now)
    if (!returned || module) return
    for (const [key, data] of Object.entries(patch)) {
      // An update creates a missing singleton.
      const missing = data._exists !== false && !(key in (data._exists || key === boardKey ? this.now : before).view)
      const rest = filtered(data, (value, name) => missing || isBufferDelta(value) || !equal(taken[key]?.[name], value))
      const refused = filtered(data, (value, name) => !equal(taken[key]?.[name], value))
      if (!isEmpty(refused)) returned.refused[key] = { ...returned.refused[key], ...refused }
      if (!isEmpty(rest)) returned.pending[key] = { ...returned.pending[key], ...rest }
    }
  }

  /** Gives the model a permitted patch. The rules decide the fate of a page's wrong value, and of all that a reckless program writes. */
  #edit(client: Pick<Client, 'reckless'>, patch: Patch, after: Snapshot): Patch {
    if (this.backend.site.mode.rules) {
      const stored = asStored(patch, this.now.snapshot.timestamp, after)
      const repair = (key: string) => ({ ...stored[key], ...filtered(patch[key], (value, name) => !isLax(name, value)) })
      const repaired = client.reckless ? stored : filtered(mapValues(patch, (_, key) => repair(key)), (data) => !isEmpty(data))
      if (!equal(repaired, patch) && this.allowances.use('value-repaired')) patch = repaired
    }
    // A whole component also writes the default of each field that neither it nor the room has.
    const defaults = (key: string) => filtered(this.now.view[key] ?? {}, (_, name) => key !== boardKey && !(name in (after.state[key] ?? {})))
    this.model.edit(mapValues(patch, (data, key) => (data._exists ? { ...defaults(key), ...data } : data)))
    this.taken.push(patch)
    return patch
  }

  /** The answer to a resync supplies the losses. It also repeats the pending edits, which are judged anew. */
  #takeAnswer(returned: Return, answer: Patch, after: Snapshot): void {
    const { page, held, pending } = returned
    this.#returns.delete(page)
    const { components, ...copy } = held?.copy ?? emptyCopy
    // A page that has returned to a restored room was told to drop the components that the restore keeps out.
    // It also keeps a tombstone that the room has refused from it before.
    const supplied = this.timeline.moments.flatMap((moment) => (moment.author === page.name && moment.held) || [])
    const deleted = (key: string) => Math.max(0, ...supplied.map((earlier) => componentOf(earlier.copy, key)).filter((c) => !c.values).map(lastEdit))
    const dropped = mapValues(filtered(answer, ({ _exists }, key) => _exists === false && !(key in pending)), (_, key) => ({ edits: { _exists: Math.max(copy.replaced, deleted(key)) } }))
    const offered = filtered(components, (c) => lastEdit(c!) > 0)
    this.#fillIn(returned, { ...copy, components: { ...dropped, ...offered } }, answer, after)
    // A lost lock binds the pending edits only if the room has taken it. So they are judged by the room's other fields, which #judge checks.
    const [filled, stored] = [this.model.view, viewOf(after.state)]
    const alters = (key: string, name: string) => name in pending[key] && !equal(pending[key][name], this.now.view[key]?.[name])
    const unedited = mapValues(filtered(filled, (_, key) => key in pending && (key in stored || pending[key]._exists === false)), (fields, key) => ({ ...fields, ...filtered(stored[key] ?? {}, (_, name) => !alters(key, name)) }))
    const state = { ...mapValues(this.now.snapshot.state, () => ({ _exists: false })), ...filtered(stored, (_, key) => !(key in pending)), ...unedited }
    const repeated = mapValues(pending, (data, key) => {
      const whole = data._exists === false || (data._exists && !filled[key])
      return filtered(answer[key] ?? {}, (value, name) => name in data && !isBufferDelta(value) && (whole || name !== '_exists'))
    })
    const authors = { ...filtered(held?.snapshot.authors ?? {}, (name, id) => name === page.name && roles[page.role]?.create && this.marks.has(page, id) && !Object.keys(after.state).some((key) => idOf(key) === id)), ...after.authors }
    const taken = this.#edit({}, this.permitted(page, filtered(repeated, (data) => !isEmpty(data)), { state, authors }, true), after)
    returned.refusedInAnswer = mapValues(repeated, (data, key) => filtered(data, (_, name) => !(name in (taken[key] ?? {}))))
    this.taken.push(answer)
    this.#judge(after, { kind: 'resync', author: page.name, held, role: page.role, refused: returned.refused }, page.route.node, { returned, answer })
  }

  /** Gives the model as much of a page's copy as counts. The authors after the answer are judged by themselves. */
  #fillIn({ page, held }: Return, copy: Copy, answer: Patch, { authors = {} }: Snapshot): void {
    const { snapshot } = this.now
    if (!this.backend.site.mode.roles || !held) return this.model.fillIn(copy)
    this.model.room = yieldingTo(this.now, held, (id) => authors[id] === page.name && !snapshot.authors?.[id])
    this.model.fillIn(withinRole(copy, this.model.room, page, this.#permissions(snapshot.state, authors, true), answer))
  }

  /** Judges the pages that have returned without an answer to a resync: they must hold nothing that the room has lost. */
  settle(): void {
    for (const returned of this.#returns.values()) {
      if (!returned.held?.lost) continue
      this.#fillIn(returned, returned.held.copy, {}, this.now.snapshot)
      this.#judge(this.now.snapshot, { kind: 'resync', author: returned.page.name, held: returned.held, role: returned.page.role }, returned.page.route.node, { returned })
    }
    this.#returns.clear()
  }

  /** Judges the room after a backend's change, of which `expect` tells the model. */
  async changed(kind: Cause['kind'], expect: (model: Model, after: Snapshot) => void, revert?: Pick<Cause, 'since' | 'undid'>): Promise<void> {
    const [before, after] = [this.now, await this.backend.document()]
    expect(this.model, after)
    this.#judge(after, { kind, author: backendClient, ...revert }, this.backend.node)
    // No client would resend a backend's change, so one node stores it before it answers.
    if (after.timestamp !== before.snapshot.timestamp && this.backend.site.mode.site !== 'cluster') this.timeline.stored()
  }

  /** Judges the room after a backend's patch. */
  patched(patch: Patch, reckless = false): Promise<void> {
    return this.changed('edit', (_, after) => this.#edit({ reckless }, patch, after))
  }

  /** Reports whether a backend's patch of right values would make no cycle, and no entity too many. */
  obeysRules(patch: Patch): boolean {
    const [{ site, node }, { snapshot }] = [this.backend, this.now]
    const state = { ...snapshot.state, ...mapValues(patch, (data, key) => ({ ...snapshot.state[key], ...data })) }
    return !site.mode.rules || new RuledChange(site.variants[node], snapshot, { ...snapshot, state }).breaches(viewOf(state)).length === 0
  }

  /** Judges the room after an outage, which must have left it as it was at a moment. */
  async reopened(moment = this.now, kind: Cause['kind'] = 'crash'): Promise<void> {
    const after = await this.backend.document()
    if (!equal(after.authors, moment.snapshot.authors)) throw new Failure('authors', `the authors are ${json(after.authors)}, and were ${json(moment.snapshot.authors)}`)
    this.timeline.goBack(moment)
    this.model.room = moment.copy
    this.#judge(after, { kind }, 0)
  }

  /** Throws unless the document is the model's, and makes it the present moment. */
  #judge(after: Snapshot, cause: Cause, node: number, context: Pick<RoomFinding, 'returned' | 'answer'> = {}): void {
    const { mode, variants } = this.backend.site
    const [before, view, expected] = [this.now, viewOf(after.state), this.model.view]
    const anew = cause.kind === 'create' || cause.kind === 'import'
    const rules = mode.rules && new RuledChange(variants[node % variants.length], anew ? { timestamp: 0, state: {} } : cause.author ? before.snapshot : after, after)
    if (rules) refute('the room obeys the rules', rules.breaches(view))

    const found = differences(view, expected)
    // A lost link is older than the room's links, and must clear none of them. A page's own offline edit may.
    const { returned } = context
    const moved = Object.keys(filtered(returned?.pending ?? {}, ({ parent }, key) => parent && !returned?.refusedInAnswer?.[key]?.parent))
    const mustStay = ({ key, field, expected }: Difference) => returned && moved.length === 0 && field === 'parent' && expected === before.view[key]?.parent
    const ruled = found.filter((difference) => rules && !mustStay(difference) && rules.callsFor(difference, expected, view, cause.kind === 'restore'))
    const unlocked: Difference[] = [] // the offline edits that a lost lock has not stopped, which count as new edits
    for (const difference of found) {
      if (ruled.includes(difference) && this.allowances.use(difference.field === 'parent' ? 'cycle-broken' : 'entity-left-out')) continue
      if (this.#resendsClearedLink(difference, context.answer) && this.allowances.use('cleared-link-resent')) continue
      if (this.#resendsLeftOut(difference, context.answer) && this.allowances.use('left-out-resent')) continue
      const unchanged = equal(difference.actual, valueIn(before.view, difference.key, difference.field))
      const finding = { ...difference, ...context, timeline: this.timeline, before, after, cause, mode, unchanged }
      this.#excuse(finding)
      // The deletion of a lost component changes no view, but leaves a tombstone. A field that was left out shows its default, which may equal the refused edit.
      const value = after.state[finding.key]?.[finding.field]
      const stored = finding.field === '_exists' ? value === false && before.snapshot.state[finding.key]?._exists !== false : !unchanged && value !== undefined
      if (stored && hidLostLock(finding)) unlocked.push(finding)
    }
    for (const edit of this.#storedEqualEdits(returned?.refusedInAnswer ?? {}, expected, after)) {
      if (hidLostLock({ ...edit, ...context, before }) && this.allowances.use('refused-edit-hides-loss')) unlocked.push(edit)
    }
    if (found.length > 0) this.model.adopt(found.map(({ key }) => key), view, before.copy, cause.held?.copy)
    for (const { key, field, actual } of unlocked) this.model.edit({ [key]: { [field]: actual } })
    for (const { key } of ruled.filter(({ field }) => field === 'parent')) {
      const byOfflineEdit = moved.some((own) => after.timestamps?.[own]?.parent === after.timestamps?.[key].parent)
      this.model.edit({ [key]: { parent: null } }, byOfflineEdit ? undefined : cause.held?.copy.latest)
      if (cause.kind === 'resync') this.#clearedLinks.add(json([key, after.timestamps?.[key].parent]))
    }
    if (cause.kind === 'import') for (const { key } of ruled) this.#leftOut.add(json([key, after.timestamps?.[key]?._exists]))
    if (mode.roles && cause.author) judgeAuthors(this.timeline, after, cause, (id) => returned !== undefined && this.marks.has(returned.page, id))
    this.timeline.add(after, view, this.model.room, cause)
  }

  /** Returns the edits that the room has just stored, and that repeat the model's value. They make no difference until another page resends that field. */
  #storedEqualEdits(edits: Patch, model: View, after: Snapshot): Difference[] {
    const written = ({ key, field }: Difference) => (after.timestamps?.[key]?.[field] ?? 0) > this.now.snapshot.timestamp
    return Object.entries(edits)
      .flatMap(([key, data]) => Object.keys(data).map((field) => ({ key, field, actual: after.state[key]?.[field], expected: model[key]?.[field] })))
      .filter((edit) => written(edit) && equal(edit.actual, edit.expected))
  }

  /** A link that was cleared in one page's answer may come back with the next answer. The server then chooses again where to break the cycle. */
  #resendsClearedLink({ key, field, actual }: Difference, answer?: Patch): boolean {
    return field === 'parent' && actual === answer?.[key]?.parent && this.#clearedLinks.has(json([key, this.now.snapshot.timestamps?.[key]?.parent]))
  }

  /** Nobody has deleted a component that an import has left out, so a page may bring it back once it fits. */
  #resendsLeftOut({ key, field, actual }: Difference, answer?: Patch): boolean {
    return field === '_exists' && actual === true && answer?.[key]?._exists === true && this.#leftOut.has(json([key, this.now.snapshot.timestamps?.[key]?._exists]))
  }

  /** A wrong value that the room has stored has no place in the order of edits, so its allowance also covers its fate in a later resync. */
  #excuse(finding: RoomFinding): void {
    const { key, field, actual, expected, unchanged, cause } = finding
    const replaced = field === '_exists' && expected ? Object.entries(finding.before.view[key] ?? {}) : [[field, expected]]
    const earlier = cause.kind === 'resync' && replaced.map((entry) => this.#wrongValues.get(json([key, ...entry]))).find(Boolean)
    if (earlier && !this.allowances.covering('room', finding) && this.allowances.use(earlier)) return
    const { name } = this.allowances.excuse('room', finding, new Failure(`the room is right after: ${cause.kind}`, describe(finding, 'the room has', 'the edits give')))
    if (!unchanged && field !== '_exists') this.#wrongValues.set(json([key, field, actual]), name)
  }
}
