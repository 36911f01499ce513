import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { loadSettings } from '../../../src/base/config/settings.ts'
import { withSlashes } from '../../kit/directories.ts'

const folder = mkdtempSync(join(tmpdir(), 'millrace-settings-file-'))
const file = join(folder, 'server.properties')
afterAll(() => rmSync(folder, { recursive: true }))

function load(content: string | Buffer, ...overrides: string[]) {
  writeFileSync(file, content)
  const { settings, warnings } = loadSettings({ file, overrides }, { hostName: 'mill', coreCount: 1 })
  return { settings, warnings: warnings.map((line) => line.replaceAll(file, 'FILE').replaceAll(folder, 'FOLDER')) }
}

const text = '# Für die Mühle\r\nlog.dirs=/srv/données\r\nnum.partitions=4\r\n'
const bigEndian = (content: string) => Buffer.from(content, 'utf16le').swap16()

test.each([
  ['UTF-8', Buffer.from(text)],
  ['UTF-8 with a mark', Buffer.from(`\uFEFF${text}`)],
  ['UTF-8 whose comment is ISO-8859-1', Buffer.concat([Buffer.from('# Für\n', 'latin1'), Buffer.from(text)])],
  ['UTF-8 whose comment has a zero byte', Buffer.from(`! \0\n${text}`)],
  ['ASCII with \\u', Buffer.from('log.dirs=/srv/donn\\u00e9es\nnum.partitions=4')],
  ['two files joined, each with a mark', Buffer.from('\uFEFFnum.partitions=4\n\uFEFFlog.dirs=/srv/données')],
  ['lines that end in CR alone', Buffer.from(text.replaceAll('\r\n', '\r'))],
  ['blanks after the values, and : for =', Buffer.from('log.dirs : /srv/données \t\nnum.partitions 4 ')],
])('a settings file in %s is read as it was meant', (_, content) => {
  const { settings, warnings } = load(content)
  expect(settings['log.dirs']).toEqual([resolve('/srv/données')])
  expect(settings['num.partitions']).toBe(4)
  expect(warnings).toEqual([])
})

const WIDE = 'is not UTF-8, but has zero bytes as in UTF-16: save the file as UTF-8'

test.each([
  ['ISO-8859-1', Buffer.from(text, 'latin1'), ':2: is not UTF-8: save the file as UTF-8'],
  ['Windows-1252', Buffer.from('node.id=1\nlog.dirs=/srv/Mills\x92s', 'latin1'), ':2: is not UTF-8:'],
  ['ISO-8859-1 in a continued line with #', Buffer.from('log.dirs=/srv/\\\n#\xe9', 'latin1'), ':1: is not UTF-8:'],
  ['UTF-16 with a mark', Buffer.from(`\uFEFF${text}`, 'utf16le'), `:1: ${WIDE}`],
  ['UTF-16 with a mark, big-endian', bigEndian(`\uFEFF${text}`), `:1: ${WIDE}`],
  ['UTF-16', Buffer.from(text, 'utf16le'), `:2: ${WIDE}`],
  ['UTF-16, big-endian', bigEndian(text), `:1: ${WIDE}`],
  ['UTF-32', Buffer.from('#\0\0\0\n\0\0\0'), `:2: ${WIDE}`],
  [
    'UTF-8 to which PowerShell has added a line',
    Buffer.concat([Buffer.from('node.id=1\n'), Buffer.from('num.partitions=4\r\n', 'utf16le')]),
    `:2: ${WIDE}`,
  ],
])('%s is refused by name', (_, content, words) => {
  expect(() => load(content)).toThrow(file + words)
})

test('a file without settings is pointed out, for then all have their defaults', () => {
  expect(load('# node.id=1\n').warnings).toEqual(['FILE has no settings: all have their defaults'])
})

test('a key in other letters is an error that names the right one', () => {
  expect(() => load('Log.Dirs=/data')).toThrow('is unknown; did you mean log.dirs?')
})

test.each([
  ['Apache Kafka', 'donnÃ©es'],
  ['the first release', 'donn\uFFFDes'],
  // On macOS both forms name one directory.
  ...(process.platform === 'darwin' ? [] : [['a copy from macOS', 'données'.normalize('NFD')]]),
])('a node does not begin empty beside the directory that %s has made', (_, name) => {
  const root = mkdtempSync(join(folder, 'data-'))
  const named = join(root, 'données')
  const used = join(root, name!)
  const refusal = `but ${used} exists, whose name differs only in its encoding: while no broker runs, rename that to ${named}`
  const loadWith = (key: string) => () => load(`${key}=${withSlashes(named)}`)
  mkdirSync(used)
  writeFileSync(join(used, 'meta.properties'), '')
  for (const key of ['log.dirs', 'log.dir', 'metadata.log.dir']) expect(loadWith(key)).toThrow(refusal)

  mkdirSync(named)
  expect(loadWith('log.dirs')).toThrow(refusal)

  renameSync(join(used, 'meta.properties'), join(named, 'meta.properties'))
  expect(loadWith('log.dirs')()).toMatchObject({ settings: { 'log.dirs': [named] }, warnings: [] })
})

test('a directory whose name a shell would have changed is pointed out', () => {
  for (const name of ['"/data"', '~/data', `\${HOME}/data`, '/donn\uFFFDes']) {
    const { warnings } = load(`log.dirs=${name}`)
    expect(warnings).toEqual([`log.dirs is taken as it is written: the data is in ${resolve(name)}`])
  }
})

test('hundreds of unknown keys give a hundred warnings, and the warnings about the whole stay', () => {
  const keys = Array.from({ length: 300 }, (_, index) => `consumer.plugin${index}.interval.max.ms=5`)
  const { warnings } = load(keys.join('\n'), 'listeners=PLAINTEXT://:9092')
  expect(warnings).toHaveLength(102)
  expect(warnings.slice(-2)).toEqual([
    '200 more like these are not shown',
    'PLAINTEXT://:9092 is open beyond this machine, without encryption or authentication',
  ])
})

test('a long value is shortened in a message', () => {
  expect(() => load(`num.partitions=${'x'.repeat(5000)}`)).toThrow(`num.partitions=${'x'.repeat(200)}… (`)
})

test('a file that is no settings file is not read to its end', () => {
  expect(() => loadSettings({ file: '/dev/zero', overrides: [] })).toThrow('it has more than 1048576 bytes')
})

test('a folder is no settings file', () => {
  expect(() => loadSettings({ file: folder, overrides: [] })).toThrow('cannot be read: EISDIR')
})
