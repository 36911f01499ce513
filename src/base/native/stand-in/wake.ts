// The stand-in's replacement for the doorbell, since all of it runs in one thread. Whatever completes calls `wake`, and
// the reactor listens.

type Listener = () => void

const listeners = new Set<Listener>()

/** Returns a function that removes the listener. */
export function onWake(listener: Listener): () => void {
  listeners.add(listener)
  return () => listeners.delete(listener)
}

export function wake(): void {
  for (const listener of listeners) listener()
}
