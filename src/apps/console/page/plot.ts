// A line chart over time, with axes and units. Hovering or the arrow keys show the values of a sample.
import { element, fill, svg } from './dom.ts'
import { NONE, UNKNOWN } from './format.ts'

export interface Line {
  readonly name: string
  readonly valueAt: (sample: number) => number | null
  /** Tells a value that is unknown from one that does not exist, such as the latency of no request. */
  readonly isUnknownAt?: (sample: number) => boolean
}

export interface PlotOptions {
  readonly title: string
  /** The time of each sample, in order. */
  readonly timesMs: readonly number[]
  readonly lines: readonly Line[]
  readonly format: (value: number) => string
}

const WIDTH = 560
const HEIGHT = 180
const LEFT = 64
const RIGHT = 10
const TOP = 10
const BOTTOM = 22
const SPAN_MS_MIN = 60_000
const STEPS = [1, 2, 2.5, 5, 10]

export class Plot {
  readonly element = element('figure', { class: 'plot' })
  readonly #legend = element('figcaption')
  readonly #drawing = svg('svg', { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, role: 'img', tabindex: 0 })
  #options: PlotOptions | null = null
  /** The sample under the pointer. With null, the last one is shown. */
  #pointed: number | null = null

  constructor() {
    this.element.append(this.#legend, this.#drawing)
    this.#drawing.addEventListener('pointermove', (event) => this.#point((event as PointerEvent).clientX))
    this.#drawing.addEventListener('pointerleave', () => this.#point(null))
    this.#drawing.addEventListener('blur', () => this.#point(null))
    this.#drawing.addEventListener('keydown', ({ key }) => this.#step(key))
  }

  draw(options: PlotOptions): void {
    this.#options = options
    const { timesMs, lines, format, title } = options
    const endMs = timesMs.at(-1) ?? 0
    const spanMs = Math.max(SPAN_MS_MIN, endMs - (timesMs[0] ?? 0))
    const values = lines.flatMap(({ valueAt }) => timesMs.map((_, sample) => valueAt(sample) ?? 0))
    const step = stepOf(Math.max(...values, 0))
    const top = Math.max(1, Math.ceil(Math.max(...values, 0) / step)) * step
    const x = (ms: number) => WIDTH - RIGHT - ((endMs - ms) / spanMs) * (WIDTH - LEFT - RIGHT)
    const y = (value: number) => HEIGHT - BOTTOM - (value / top) * (HEIGHT - TOP - BOTTOM)
    const parts: SVGElement[] = []
    for (let value = 0; value <= top * 1.001; value += step) {
      parts.push(svg('line', { class: 'grid', x1: LEFT, x2: WIDTH - RIGHT, y1: y(value), y2: y(value) }))
      parts.push(svg('text', { x: LEFT - 8, y: y(value) + 4, 'text-anchor': 'end' }, format(value)))
    }
    for (const part of [0, 0.5, 1]) {
      const anchor = part === 0 ? 'start' : part === 1 ? 'end' : 'middle'
      const ms = endMs - spanMs * (1 - part)
      parts.push(svg('text', { x: x(ms), y: HEIGHT - 4, 'text-anchor': anchor }, agoOf(endMs - ms)))
    }
    for (const [i, { valueAt }] of lines.entries()) {
      let isOpen = false
      let path = ''
      for (const [sample, ms] of timesMs.entries()) {
        const value = valueAt(sample)
        if (value !== null) path += `${isOpen ? 'L' : 'M'}${x(ms).toFixed(1)} ${y(value).toFixed(1)}`
        isOpen = value !== null
      }
      parts.push(svg('path', { class: `line line-${i}`, d: path }))
    }
    if (this.#pointed !== null && timesMs[this.#pointed] !== undefined) {
      const at = x(timesMs[this.#pointed]!)
      parts.push(svg('line', { class: 'pointed', x1: at, x2: at, y1: TOP, y2: HEIGHT - BOTTOM }))
    }
    this.#drawing.replaceChildren(...parts)
    this.#drawing.setAttribute('aria-label', `${title}: ${this.#labels().join(', ')}`)
    this.#drawLegend()
  }

  #drawLegend(): void {
    const { title, lines } = this.#options!
    const labels = this.#labels()
    const shown = lines.map((_, i) => element('span', { class: `key line-${i}` }, labels[i]!))
    fill(this.#legend, element('strong', {}, title), ...shown)
  }

  #labels(): string[] {
    const { lines, timesMs, format } = this.#options!
    const sample = this.#pointed ?? timesMs.length - 1
    return lines.map(({ name, valueAt, isUnknownAt }) => {
      const value = sample < 0 ? null : valueAt(sample)
      return `${name} ${value !== null ? format(value) : isUnknownAt?.(sample) ? UNKNOWN : NONE}`
    })
  }

  #point(clientX: number | null): void {
    if (this.#options === null) return
    const { timesMs } = this.#options
    this.#pointed = clientX === null || timesMs.length === 0 ? null : this.#nearest(clientX)
    this.draw(this.#options)
  }

  #step(key: string): void {
    if (this.#options === null || (key !== 'ArrowLeft' && key !== 'ArrowRight')) return
    const last = this.#options.timesMs.length - 1
    this.#pointed = Math.max(0, Math.min(last, (this.#pointed ?? last) + (key === 'ArrowLeft' ? -1 : 1)))
    this.draw(this.#options)
  }

  #nearest(clientX: number): number {
    const { timesMs } = this.#options!
    const { left, width } = this.#drawing.getBoundingClientRect()
    const part = (((clientX - left) / width) * WIDTH - LEFT) / (WIDTH - LEFT - RIGHT)
    const endMs = timesMs.at(-1)!
    const ms = endMs - Math.max(SPAN_MS_MIN, endMs - timesMs[0]!) * (1 - part)
    const distances = timesMs.map((each) => Math.abs(each - ms))
    return distances.indexOf(Math.min(...distances))
  }
}

/** Returns a round step, three or four of which reach the top. */
function stepOf(top: number): number {
  if (top <= 0) return 1
  const size = 10 ** Math.floor(Math.log10(top / 3))
  return size * STEPS.find((step) => top / 3 <= size * step)!
}

function agoOf(ms: number): string {
  if (ms < 1000) return 'now'
  return ms < 120_000 ? `${Math.round(ms / 1000)} s ago` : `${Math.round(ms / 60_000)} min ago`
}
