// Checks Deno's permissions at the start. Otherwise a missing one would fail a thread at some later time.

interface Deno {
  readonly permissions: { querySync(permission: { name: string }): { state: string } }
}

const PERMISSIONS = ['read', 'write', 'net', 'env', 'sys', 'run', 'ffi', 'import']

export const NEEDS_PERMISSIONS =
  "on Deno, millrace's engine, brokers and command need every permission. Run deno with --allow-all"

/** Deno opens /proc and /dev/shm only to a program that has every permission. Other runtimes lack none. */
export function lacksPermissions(): boolean {
  const { Deno: deno } = globalThis as { Deno?: Deno }
  return deno !== undefined && PERMISSIONS.some((name) => deno.permissions.querySync({ name }).state !== 'granted')
}
