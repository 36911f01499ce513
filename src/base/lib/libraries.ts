// Loads a library on its first use, without waiting. A program's bundler cannot follow such a load, so a library that
// must work in a bundle is either provided by a module that imports it, or has a substitute in plain JavaScript.

const provided = new Map<string, unknown>()

/** Returns a `require` for a place. Bundlers would rewrite the call if they saw where `createRequire` comes from. */
export function requireFrom(place: string): NodeJS.Require {
  return process.getBuiltinModule('node:module').createRequire(place)
}

/** In a program's bundle in the ESM format, a module has no URL. */
export function ownRequire(): NodeJS.Require {
  return requireFrom(import.meta.url ?? process.argv[1] ?? process.execPath)
}

export function provideLibrary(name: string, library: unknown): void {
  provided.set(name, library)
}

export function requireLibrary<Library>(name: string): Library {
  return provided.get(name) ?? ownRequire()(name)
}

/** Returns null if the library is not installed, or has no build for this machine. */
export function optionalLibrary<Library>(name: string): Library | null {
  try {
    return requireLibrary<Library>(name)
  } catch {
    return null
  }
}
