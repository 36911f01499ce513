// Formats a duration for people. Pure.

/** The duration is rounded up. */
export function durationText(seconds: number): string {
  if (seconds === Number.POSITIVE_INFINITY) return 'never'
  if (seconds < 60) return `${Math.ceil(seconds)} s`
  return seconds < 3600 ? `${Math.ceil(seconds / 60)} min` : `${Math.ceil(seconds / 3600)} h`
}
