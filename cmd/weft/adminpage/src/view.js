// A view is the overview, one room's page or a dialog. It is built from its template when it is entered, and all that it has
// started ends when it is left. So no module keeps anything about a room in a variable of its own.
import { find, h, set } from './dom.js'
import { interval, Poller } from './poller.js'
import { messageOf, readEvents, request, requestJSON, statusOf } from './server.js'

/** @import { Options } from './server.js' */

export class View {
  #end = new AbortController()
  /** Aborted when the view is left. */
  ended = this.#end.signal
  /** @type {(() => Promise<void>)[]} */
  #panels = []
  // One request at a time: a browser has six connections to a server, and the health check needs one while others hang.
  #poller = new Poller(async () => {
    for (const panel of this.#panels) await panel()
  }, this.ended)
  #me

  /**
   * @param {string} name its template has the id `name-view`
   * @param {Element} parent
   * @param {Me} me
   */
  constructor(name, parent, me) {
    const { content } = /** @type {HTMLTemplateElement} */ (find(document, `${name}-view`))
    this.root = find(document.importNode(content, true), name)
    this.#me = me
    parent.append(this.root)
  }

  end() {
    this.#end.abort()
    this.root.remove()
  }

  /** @param {string} id */
  get(id) {
    return find(this.root, id)
  }

  /** @param {string} id of an input or a select */
  field(id) {
    return /** @type {HTMLInputElement} */ (this.get(id))
  }

  /** @param {string} scope */
  may(scope) {
    return this.#me.scopes.includes(scope)
  }

  /**
   * Reports whether the key has a scope. If not, it puts the scope's name in the panel's place.
   * @param {string} scope
   * @param {string} id the panel
   * @param {string} [title] unless the panel is part of a card
   */
  needs(scope, id, title) {
    if (this.may(scope)) return true
    const note = h('p', 'quiet needs', `This needs a key with the scope ${scope}.`)
    this.get(id).replaceWith(title ? h('section', 'card', h('h2', '', title), note) : note)
    return false
  }

  /**
   * @template T
   * @param {string} path
   * @param {Options} options
   * @returns {Promise<T>}
   */
  json(path, options = {}) {
    return requestJSON(this.ended, path, options)
  }

  /**
   * Sends a request whose answer has no content.
   * @param {string} method
   * @param {string} path
   * @param {Options} options
   */
  async send(method, path, options = {}) {
    await request(this.ended, path, { ...options, method }, (response) => response.text())
  }

  /**
   * Returns the items of all pages of a list.
   * @template T
   * @param {string} path
   */
  async all(path) {
    /** @type {T[]} */
    const items = []
    /** @type {string | null} */
    let after = null
    do {
      /** @type {List<T>} */
      const page = await this.json(path, { query: { limit: 1000, after } })
      items.push(...page.items)
      after = page.next
    } while (after)
    return items
  }

  /**
   * Calls `load` at every poll. While that fails, the card says so.
   * @param {string} id the card
   * @param {() => Promise<void>} load
   */
  watch(id, load) {
    const card = this.get(id)
    const note = card.appendChild(h('p', 'stale small'))
    this.#panels.push(async () => {
      try {
        await load()
        set(note)
      } catch (error) {
        if (statusOf(error) === undefined) reportError(error)
        set(note, `Not up to date: ${messageOf(error)}`)
        card.hidden = false
      }
    })
  }

  /** Polls now. */
  refresh() {
    this.#poller.now()
  }

  /**
   * Runs an action with its control disabled, shows its failure, and then polls.
   * @param {{ disabled: boolean }} control
   * @param {Element} failure
   * @param {() => Promise<unknown>} action
   */
  async act(control, failure, action) {
    if (control.disabled) return
    control.disabled = true
    set(failure)
    await action().catch((error) => set(failure, messageOf(error)))
    control.disabled = false
    this.refresh()
  }

  /**
   * Has {@link act} handle a form, whose last button submits it.
   * @param {HTMLElement} form
   * @param {Element} failure
   * @param {() => Promise<unknown>} action
   */
  onSubmit(form, failure, action) {
    const submit = [...form.querySelectorAll('button')].at(-1)
    submit?.addEventListener('click', (event) => event.detail > 1 && event.preventDefault())
    form.addEventListener('submit', (event) => {
      event.preventDefault()
      if (submit) void this.act(submit, failure, action)
    })
  }

  /**
   * Opens a dialog, which ends when it is closed or this view is left.
   * @param {string} name
   */
  dialog(name) {
    const view = new View(name, this.root, this.#me)
    const dialog = /** @type {HTMLDialogElement} */ (view.root)
    this.ended.addEventListener('abort', () => view.end(), { signal: view.ended })
    dialog.addEventListener('close', () => view.end())
    dialog.querySelector('[data-closes]')?.addEventListener('click', () => dialog.close())
    dialog.showModal()
    return Object.assign(view, { close: () => dialog.close() }) // which gives the focus back
  }

  /**
   * Delivers a stream's events, and reconnects until the view ends or the stream does not exist. A background page does not
   * stream, since all tabs share the browser's connections.
   * @template T
   * @param {string} path
   * @param {() => Options} resume where to go on
   * @param {Element} state shows whether the stream is live
   * @param {(event: T) => void} take
   */
  async stream(path, resume, state, take) {
    while (!this.ended.aborted) {
      if (!document.hidden) {
        const attempt = new AbortController()
        document.addEventListener('visibilitychange', () => attempt.abort(), { signal: attempt.signal })
        const { query, headers } = resume()
        const options = { query, headers: { Accept: 'text/event-stream', ...headers }, timeout: 0 }
        try {
          await request(AbortSignal.any([this.ended, attempt.signal]), path, options, (response) => {
            set(state, 'live')
            return readEvents(response, take)
          })
          set(state, 'connecting…')
        } catch (error) {
          set(state, statusOf(error) ? messageOf(error) : 'connecting…')
          if (statusOf(error) === 404 || statusOf(error) === 501) return
        } finally {
          attempt.abort()
        }
      }
      await new Promise((resolve) => setTimeout(resolve, interval))
    }
  }
}
