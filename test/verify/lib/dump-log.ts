// Finds the files of a data directory, and runs kafka-dump-log on them.

import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { kafkaCommand } from '../../kit/kafka.ts'
import { runToEnd } from '../../kit/run.ts'

/** The tool reports a problem with one of these words, and still exits with 0. */
const COMPLAINT = /mismatch|out of order|non-?consecutive|non-secutive|isvalid: false|corrupt|invalid|exception|error/i

/** Returns the paths of a topic's or a partition's files, relative to the directory and in order. */
export function filesOf(directory: string, topic: string, kind: RegExp): string[] {
  const folders = readdirSync(directory).filter((name) => name === topic || name.replace(/-\d+$/, '') === topic)
  return folders.sort().flatMap((folder) =>
    readdirSync(join(directory, folder))
      .filter((name) => kind.test(name))
      .sort()
      .map((name) => `${folder}/${name}`),
  )
}

export function dumpLog(directory: string, files: readonly string[], ...flags: string[]): Promise<string> {
  const parameters = [...flags, '--files', files.map((file) => join(directory, file)).join()]
  return runToEnd(kafkaCommand('org.apache.kafka.tools.DumpLogSegments', parameters), { timeoutSeconds: 300 })
}

/** Returns the first line that reports a problem, formatted for the end of a claim. It is empty if there is none. */
export function complaintIn(dump: string): string {
  const line = dump.split('\n').find((each) => COMPLAINT.test(each.replaceAll('isvalid: true', '')))
  return line === undefined ? '' : `; the tool reports: ${line}`
}
