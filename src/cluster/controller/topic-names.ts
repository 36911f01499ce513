// Validates topic names. Pure.

const NAME_LENGTH_MAX = 249
const LEGAL = /^[a-zA-Z0-9._-]+$/

/** Returns null if the name is legal, and otherwise the error message for the client. */
export function validateTopicName(name: string): string | null {
  if (name === '') return 'Topic name is invalid: the empty string is not allowed'
  if (name === '.' || name === '..') return `Topic name is invalid: '${name}' is not allowed`
  if (name.length > NAME_LENGTH_MAX) {
    return `Topic name is invalid: the length of '${quotable(name)}' is longer than the max allowed length ${NAME_LENGTH_MAX}`
  }
  if (!LEGAL.test(name)) {
    return (
      `Topic name is invalid: '${name}' contains one or more characters other than ` +
      "ASCII alphanumerics, '.', '_' and '-'"
    )
  }
  return null
}

/**
 * A response may repeat a message for each partition, so a long name is cut. One that is too long by a single character
 * is quoted whole.
 */
export function quotable(name: string): string {
  return name.length > NAME_LENGTH_MAX + 1 ? `${name.slice(0, NAME_LENGTH_MAX)}...` : name
}

/** Names that differ only in '.' and '_' have the same key: metrics replace one by the other, so they would collide. */
export function collisionKey(name: string): string {
  return name.replaceAll('.', '_')
}
