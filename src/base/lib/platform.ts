// Tells Linux from other systems. Only there, and under Node, does millrace have its add-on and its guarantees on disk.

export const isLinux = process.platform === 'linux'
export const isWindows = process.platform === 'win32'
export const isMacos = process.platform === 'darwin'

/** Bun lacks the functions of libuv that the add-on calls, and would crash. */
const isBun = process.versions.bun !== undefined
export const hasAddon = isLinux && !isBun
export const platformName = isBun ? 'Bun' : process.platform
