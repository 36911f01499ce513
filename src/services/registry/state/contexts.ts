// The names of subjects in contexts. `:.team:orders` is `orders` in the context `.team`, in which an id may stand for
// another schema. Pure.
//
// Here a context is the prefix of its subjects: `:.team:`, and nothing for the default one.

/** Its config and its mode apply to all contexts. */
export const GLOBAL_CONTEXT = ':.__GLOBAL:'
/** As a prefix in a query, it stands for every context. */
export const ANY_CONTEXT = ':*:'

export function contextOf(subject: string): string {
  return subject.startsWith(':.') ? contextNamed(subject.split(':', 2)[1]!) : ''
}

export function withoutContext(subject: string): string {
  return subject.replace(/^:\.[^:]*:?/, '')
}

/** Returns the name under which a subject is stored. One that names no context is in that of `parent`. */
export function qualified(subject: string, parent = ''): string {
  return contextOf(subject.startsWith(':.') ? subject : parent) + withoutContext(subject)
}

/** The name may lack its dot, or have the colons of a prefix. */
export function contextNamed(name: string): string {
  const plain = name.replace(/^:?\.?|:$/g, '')
  return plain === '' ? '' : `:.${plain}:`
}

export function nameOfContext(context: string): string {
  return context.slice(1, -1) || '.'
}

/**
 * Returns the keys of the settings that apply to a subject, the strongest last. Null is the key of the default context.
 */
export function scopesOf(subject: string | null): (string | null)[] {
  return [GLOBAL_CONTEXT, contextOf(subject ?? '') || null, subject]
}
