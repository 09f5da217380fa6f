// The small UI helpers that the pages share.

import { h } from 'vue'

let hideTimer: number | undefined

/** Shows a message for a few seconds, or an error until it is clicked. */
export function notify(message: unknown) {
  const notice = document.getElementById('notice')!
  const failed = message instanceof Error
  Object.assign(notice, { textContent: failed ? message.message : String(message), className: failed ? 'problem' : '', hidden: false })
  notice.onclick = () => (notice.hidden = true)
  clearTimeout(hideTimer)
  if (!failed) hideTimer = window.setTimeout(() => (notice.hidden = true), 6000)
}

/** Runs the action of a button or a form, unless its last one is still under way, and shows a failure. */
async function run(event: Event, action: () => unknown) {
  const control = event.currentTarget as HTMLElement
  if (control.hasAttribute('aria-busy')) return
  control.setAttribute('aria-busy', 'true')
  document.getElementById('notice')!.hidden = true
  try {
    await action()
  } catch (error) {
    notify(error)
  }
  control.removeAttribute('aria-busy')
}

/** The second click of a double click may come after the action has ended, and even hit the button of another row. */
const isRepeat = (click: MouseEvent) => click.detail > 1

export const button = (content: Parameters<typeof h>[2], action: () => unknown, props = {}) =>
  h('button', { type: 'button', ...props, onClick: (click: MouseEvent) => isRepeat(click) || void run(click, action) }, content)

/** A form with one text field. */
export function textForm(placeholder: string, label: string, submit: (text: string) => Promise<unknown>) {
  function onSubmit(event: Event) {
    event.preventDefault()
    const form = event.target as HTMLFormElement
    void run(event, () => submit(form.querySelector('input')!.value).then(() => form.reset()))
  }
  return h('form', { onSubmit }, [
    h('input', { placeholder, 'aria-label': placeholder, required: true, maxlength: 100 }),
    h('button', { onClick: (click: MouseEvent) => isRepeat(click) && click.preventDefault() }, label),
  ])
}

export function avatar(name: string) {
  const hue = [...name].reduce((sum, letter) => (sum * 31 + letter.codePointAt(0)!) % 360, 0)
  return h('span', { class: 'avatar', 'aria-hidden': true, style: { background: `hsl(${hue} 55% 40%)` } }, [...name][0]?.toUpperCase())
}

export const formatTime = (time: string) => new Date(time).toLocaleTimeString([], { timeStyle: 'short' })

export function formatDay(time: string) {
  const date = new Date(time)
  return date.toDateString() === new Date().toDateString() ? 'Today' : date.toLocaleDateString([], { dateStyle: 'medium' })
}

export const formatDateTime = (time: string) => `${formatDay(time)}, ${formatTime(time)}`
