// The row of figures. Those from /metrics cover the last minute on the node that answers.
import { h, list, set } from '../dom.js'
import { delay, number, span } from '../format.js'
import { request } from '../server.js'

/** @import { View } from '../view.js' */
/** @typedef {Map<string, Map<number, number>>} Histograms for each metric, the count by upper bound */

const names = /** @type {const} */ ([
  'Open tabs', 'Rooms in memory', 'Changes per second', 'Edit to ack, p99', 'Log lag, p99', 'Checkpoint lag', 'Archive lag', 'Rooms left to copy to the archive',
])
/** @typedef {Partial<Record<(typeof names)[number], string>>} Figures */

export class Numbers {
  /** @type {Figures} */
  #figures = {}
  /** @type {{ at: number, histograms: Histograms }[]} */
  #samples = []
  #hasMetrics = true
  #view

  /** @param {View} view */
  constructor(view) {
    this.#view = view
    view.watch('figures', () => this.#loadMetrics())
  }

  /** @param {Figures} figures those that have changed; one that is undefined is removed */
  show(figures) {
    Object.assign(this.#figures, figures)
    const shown = names.filter((name) => this.#figures[name] !== undefined)
    this.#view.get('figures').hidden = shown.length === 0
    this.#view.get('numbers').style.setProperty('--half', String(shown.length > 4 ? Math.ceil(shown.length / 2) : shown.length))
    list(this.#view.get('numbers'), shown, String, (name) => h('div', '', h('dt', 'quiet small', name), h('dd')), (div, name) => set(div.lastElementChild, this.#figures[name] ?? ''))
  }

  async #loadMetrics() {
    if (!this.#hasMetrics) return
    const text = await request(this.#view.ended, '/metrics', {}, (response) => response.text()).catch((/** @type {{ status: number }} */ error) => {
      this.#hasMetrics = error.status !== 404 // the API's own address has none
      return '' // so that no old figure stays
    })
    const { values, histograms } = parse(text)
    const now = Date.now()
    this.#samples = [...this.#samples.filter(({ at }) => now - at < 60_000), { at: now, histograms }]
    /** @param {string} name */
    const p99 = (name) => percentile(histograms.get(name), this.#samples[0]?.histograms.get(name))
    /** @param {number | undefined} seconds */
    const age = (seconds) => (seconds === undefined ? undefined : seconds ? span(seconds) : 'none')
    const copying = values.get('weft_archive_copying_rooms')
    this.show({
      'Edit to ack, p99': p99('weft_ack_seconds_bucket'),
      'Log lag, p99': p99('weft_log_lag_seconds_bucket'),
      'Checkpoint lag': age(values.get('weft_checkpoint_age_seconds')),
      'Archive lag': age(values.get('weft_archive_lag_seconds')),
      'Rooms left to copy to the archive': copying ? number(copying) : undefined,
    })
  }
}

/**
 * Sums each of Weft's metrics over its labels.
 * @param {string} text
 */
function parse(text) {
  /** @type {Map<string, number>} */
  const values = new Map()
  /** @type {Histograms} */
  const histograms = new Map()
  for (const [, name = '', labels = '', value] of text.matchAll(/^(weft_[a-z_]+)(?:\{(.*)\})? (\S+)$/gm)) {
    const le = /(?:^|,)le="([^"]+)"/.exec(labels)?.[1]
    if (le === undefined) {
      values.set(name, (values.get(name) ?? 0) + Number(value))
      continue
    }
    if (!histograms.has(name)) histograms.set(name, new Map())
    const buckets = histograms.get(name)
    const bound = le === '+Inf' ? Infinity : Number(le)
    buckets?.set(bound, (buckets.get(bound) ?? 0) + Number(value))
  }
  return { values, histograms }
}

/**
 * The 99th percentile of what was counted between two samples.
 * @param {Map<number, number> | undefined} last
 * @param {Map<number, number> | undefined} first
 */
function percentile(last, first) {
  if (!last) return undefined
  /** @param {number} bound */
  const upTo = (bound) => (last.get(bound) ?? 0) - (first?.get(bound) ?? 0)
  if (upTo(Infinity) <= 0) return '–'
  const bound = Math.min(...[...last.keys()].filter((bound) => upTo(bound) >= 0.99 * upTo(Infinity)))
  return bound === Infinity ? '> 10 s' : delay(bound)
}
