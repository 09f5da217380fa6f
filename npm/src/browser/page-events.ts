// An application may name its own DOM events like those of the page, such as `freeze` or `resume`.

/** Adds a listener that ignores custom events, and those of the page's elements. */
export function onPageEvent(
  target: EventTarget,
  type: string,
  listener: (event: Event) => void,
  options: Pick<AddEventListenerOptions, 'signal' | 'capture'>,
): void {
  const isOfPage = (event: Event) => (event.target === document || event.target === event.currentTarget) && !(event instanceof CustomEvent)
  target.addEventListener(type, (event) => isOfPage(event) && listener(event), options)
}
