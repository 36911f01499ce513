// Tells Linux from other systems. Only there does millrace have its add-on, and its guarantees on disk.

export const isLinux = process.platform === 'linux'
export const isWindows = process.platform === 'win32'
