// Formats values for display. Pure.

const whole = new Intl.NumberFormat('en')
const short = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 })
const UNITS = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'] as const

/** The placeholder for a value that does not exist. */
export const NONE = '–'
/** The placeholder for a value that exists but could not be determined. */
export const UNKNOWN = 'unknown'

export function count(value: number | null, missing = NONE): string {
  return value === null ? missing : whole.format(value)
}

export function bytes(value: number | null, missing = NONE): string {
  if (value === null) return missing
  const unit = value < 1000 ? 0 : Math.min(UNITS.length - 1, Math.floor(Math.log10(value) / 3))
  return `${short.format(value / 1000 ** unit)} ${UNITS[unit]}`
}

/** Returns text such as `12 k`, for axes and rates. */
export function rounded(value: number): string {
  if (value >= 1e9) return `${short.format(value / 1e9)} G`
  if (value >= 1e6) return `${short.format(value / 1e6)} M`
  return value >= 1e4 ? `${short.format(value / 1e3)} k` : short.format(value)
}

export function milliseconds(value: number): string {
  return value >= 1000 ? `${short.format(value / 1000)} s` : `${short.format(value)} ms`
}

export function plural(value: number, one: string, many = `${one}s`): string {
  return `${count(value)} ${value === 1 ? one : many}`
}

/** The time is shown in the browser's time zone. */
export function time(ms: number | null): string {
  if (ms === null || Number.isNaN(new Date(ms).getTime())) return NONE
  const local = new Date(ms - new Date(ms).getTimezoneOffset() * 60_000)
  return local.toISOString().slice(0, -1).replace('T', ' ')
}

/** Escapes control characters and bidirectional marks, so that they are shown instead of interpreted. */
export function visible(text: string): string {
  return text.replace(/[\p{Cc}\u061c\u200b\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff]/gu, escaped)
}

/** Works like `visible`, but keeps line feeds and tabs. */
export function visibleLines(text: string): string {
  return text
    .split('\n')
    .map((line) => line.split('\t').map(visible).join('\t'))
    .join('\n')
}

function escaped(control: string): string {
  const code = control.charCodeAt(0)
  return code < 256 ? `\\x${code.toString(16).padStart(2, '0')}` : `\\u${code.toString(16).padStart(4, '0')}`
}
