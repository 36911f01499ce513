// Chooses Node's flags for worker threads that load a program from a file.

/**
 * This is spread into a worker's options. Workers inherit the flags of the process. But `--input-type`, as in `node
 * --input-type=module --eval …`, keeps a worker from loading a file, so such a process passes no flags on.
 */
export const threadFlags: { readonly execArgv?: string[] } = process.execArgv.some((flag) =>
  flag.startsWith('--input-type'),
)
  ? { execArgv: [] }
  : {}
