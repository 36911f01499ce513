// Keeps the keyboard's place while a part of the page is drawn again.

const FOCUSABLE = 'a[href], button:enabled, input:enabled, select:enabled, summary, [tabindex]'

/** If `redraw` removes the focused element, the focus goes to its twin, or else to what now has its place. */
export function keepingFocus(parent: Element, redraw: () => void): void {
  const focused = document.activeElement
  const before = focused !== parent && parent.contains(focused) ? focusablesIn(parent) : []
  redraw()
  const place = before.indexOf(focused as HTMLElement)
  if (place < 0 || document.activeElement === focused) return
  const after = focusablesIn(parent)
  const identity = identityOf(focused!)
  const twinsIn = (elements: HTMLElement[]) => elements.filter((each) => identityOf(each) === identity)
  const twin = twinsIn(after)[twinsIn(before).indexOf(focused as HTMLElement)]
  const next = twin ?? after[place] ?? after.at(-1) ?? parent.closest('main')
  next?.focus({ preventScroll: true })
}

function focusablesIn(parent: Element): HTMLElement[] {
  return [...parent.querySelectorAll<HTMLElement>(FOCUSABLE)]
}

function identityOf(control: Element): string {
  return [control.tagName, control.getAttribute('href'), control.ariaLabel ?? control.textContent].join()
}
