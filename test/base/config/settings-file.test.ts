import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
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
  ['UTF-16 with a mark', Buffer.from(`\uFEFF${text}`, 'utf16le')],
  ['UTF-16 with a mark, big-endian', bigEndian(`\uFEFF${text}`)],
  ['UTF-16', Buffer.from(text, 'utf16le')],
  ['UTF-16, big-endian', bigEndian(text)],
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

test('a line that is not UTF-8 is read as ISO-8859-1, as Java does, with a warning', () => {
  const { settings, warnings } = load(Buffer.from(text, 'latin1'))
  expect(settings['log.dirs']).toEqual([resolve('/srv/données')])
  expect(warnings).toEqual(['FILE:2 is not UTF-8: it is read as ISO-8859-1, as Apache Kafka reads it'])
})

test.each([
  ['Windows-1252', Buffer.from('node.id=1\nlog.dirs=/srv/Mills\x92s', 'latin1'), /:2: is neither UTF-8 nor ISO-8859-1/],
  ['UTF-32', Buffer.from('#\0\0\0\n\0\0\0'), /:1: has zero bytes, as in UTF-32/],
  [
    'UTF-8 to which PowerShell has added a line',
    Buffer.concat([Buffer.from('node.id=1\n'), Buffer.from('num.partitions=4\r\n', 'utf16le')]),
    /:2: has zero bytes, as in UTF-32 or where a part is UTF-16: save the file as UTF-8/,
  ],
])('%s is refused by name', (_, content, words) => {
  expect(() => load(content)).toThrow(words)
})

test('a file without settings is pointed out, for then all have their defaults', () => {
  expect(load('# node.id=1\n').warnings).toEqual(['FILE has no settings: all have their defaults'])
})

test('a key in other letters is an error that names the right one', () => {
  expect(() => load('Log.Dirs=/data')).toThrow('is unknown; did you mean log.dirs?')
})

test('a directory that was made when the file was read or saved in another encoding stays in use', () => {
  const misreadBy = {
    'Apache Kafka': 'donnÃ©es',
    'an earlier millrace': 'donn\uFFFDes',
    macOS: 'données'.normalize('NFD'),
  }
  for (const [who, name] of Object.entries(misreadBy)) {
    mkdirSync(join(folder, name))
    const { settings, warnings } = load(`log.dirs=${withSlashes(folder)}/données`)
    expect(settings['log.dirs'], who).toEqual([join(folder, name)])
    expect(warnings).toEqual([
      `log.dirs names ${join('FOLDER', 'données')}, but the data is in ${join('FOLDER', name)}: rename that while no broker runs`,
    ])
    rmSync(join(folder, name), { recursive: true })
  }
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
