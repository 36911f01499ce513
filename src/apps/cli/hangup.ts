// Handles SIGHUP, which a terminal sends as it closes.
import { closeSync, readFileSync } from 'node:fs'
import { constants } from 'node:os'
import { basename } from 'node:path'
import { isatty } from 'node:tty'

/**
 * Returns whether the process was started to outlive its terminal. Node resets an ignored SIGHUP, so two traces are
 * checked: a shell puts `nohup` in `_`, and a parent script that `nohup` runs ignores the signal itself.
 */
export function isHangupIgnored(environment = process.env, parentStatus = statusOf(process.ppid)): boolean {
  if (basename(environment._ ?? '') === 'nohup') return true
  const ignored = /^SigIgn:\s*([0-9a-f]+)/m.exec(parentStatus)?.[1] ?? '0'
  return ((BigInt(`0x${ignored}`) >> BigInt(constants.signals.SIGHUP - 1)) & 1n) === 1n
}

function statusOf(processId: number): string {
  try {
    return readFileSync(`/proc/${processId}/status`, 'utf8')
  } catch {
    return ''
  }
}

const terminals = [0, 1, 2].filter((descriptor) => isatty(descriptor))

/**
 * Lets the process exit after its terminal has closed: Node restores the settings of open terminals, and aborts if it
 * cannot. Call it only when no other thread opens files any more, since a new file would get the file descriptor of
 * stderr.
 */
export function closeLostTerminals(): void {
  for (const descriptor of terminals) if (!isatty(descriptor)) closeSync(descriptor)
}
