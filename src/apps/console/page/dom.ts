// Builds DOM elements. All text becomes text nodes, so nothing that comes from a client is ever parsed as HTML.
import { keepingFocus } from './focus.ts'
import { visible } from './format.ts'

export type Child = Node | string | number | null

type Attributes = Readonly<Record<string, string | boolean | null>>

/** An attribute that is null or false is left out. */
export function element<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  attributes: Attributes = {},
  ...children: readonly Child[]
): HTMLElementTagNameMap[Tag] {
  const made = document.createElement(tag)
  setAttributes(made, attributes)
  made.append(...nodesOf(children))
  return made
}

export function svg(tag: string, attributes: Readonly<Record<string, string | number>>, text = ''): SVGElement {
  const made = document.createElementNS('http://www.w3.org/2000/svg', tag)
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, String(value))
  made.textContent = text
  return made
}

export function fill(parent: Element, ...children: readonly Child[]): void {
  keepingFocus(parent, () => parent.replaceChildren(...nodesOf(children)))
}

/** Returns the URL fragment of a view. */
export function linkTo(path: string, values: Readonly<Record<string, string>> = {}): string {
  const query = new URLSearchParams(values).toString()
  return query === '' ? `#/${path}` : `#/${path}?${query}`
}

/** Lists problems. The list takes no room while it is empty. */
export function problemList(problems: readonly string[] = []): HTMLElement {
  return element('ul', { class: 'ill' }, ...problems.map((problem) => element('li', {}, problem)))
}

export function facts(values: Readonly<Record<string, string>>): HTMLElement {
  const fact = ([name, value]: [string, string]) =>
    element('div', {}, element('dt', {}, name), element('dd', {}, value))
  return element('dl', { class: 'facts' }, ...Object.entries(values).map(fact))
}

/** Links to the tabs of a view. `values` are the view's own. */
export function tabs(
  path: string,
  values: Readonly<Record<string, string>>,
  titles: Readonly<Record<string, string>>,
  chosen: string,
): HTMLElement {
  const links = Object.entries(titles).map(([tab, title]) =>
    element('a', { href: linkTo(path, { ...values, tab }), 'aria-current': tab === chosen ? 'page' : null }, title),
  )
  return element('nav', { class: 'tabs', 'aria-label': `Tabs of the ${path} view` }, ...links)
}

export function button(text: string, onClick: () => void, attributes: Attributes = {}): HTMLButtonElement {
  const made = element('button', { type: 'button', ...attributes }, text)
  made.addEventListener('click', onClick)
  return made
}

function setAttributes(made: Element, attributes: Attributes): void {
  for (const [name, value] of Object.entries(attributes)) {
    if (value !== null && value !== false) made.setAttribute(name, value === true ? '' : visible(value))
  }
}

function nodesOf(children: readonly Child[]): (Node | string)[] {
  return children
    .filter((child) => child !== null)
    .map((child) => (typeof child === 'object' ? child : visible(String(child))))
}
