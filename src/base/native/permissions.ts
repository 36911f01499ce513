// Checks the runtime's permissions at the start. Otherwise a missing one would fail a thread at some later time.
import { fdatasyncSync } from 'node:fs'

interface Deno {
  readonly permissions: { querySync(permission: { name: string }): { state: string } }
}

const DENO_PERMISSIONS = ['read', 'write', 'net', 'env', 'sys', 'run', 'ffi', 'import']
const NO_DESCRIPTOR = 2 ** 31 - 1

/** Returns why this process cannot run the engine, a broker or the command, or null if it can. */
export function lackOfPermissions(): string | null {
  if (lacksOnDeno())
    return "on Deno, millrace's engine, brokers and command need every permission. Run deno with --allow-all"
  if (forbidsFsync())
    return "millrace's engine, brokers and command cannot run under node --permission, which forbids fsync with every --allow flag. Run node without it"
  return null
}

/** Deno opens /proc and /dev/shm only to a program that has every permission. */
function lacksOnDeno(): boolean {
  const { Deno: deno } = globalThis as { Deno?: Deno }
  return deno !== undefined && DENO_PERMISSIONS.some((name) => deno.permissions.querySync({ name }).state !== 'granted')
}

/** The call is tried, because `process.permission` also exists where Node only reports what it would forbid. */
function forbidsFsync(): boolean {
  try {
    if (process.permission !== undefined) fdatasyncSync(NO_DESCRIPTOR)
    return false
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ERR_ACCESS_DENIED'
  }
}
