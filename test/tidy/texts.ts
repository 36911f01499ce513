// Checks the project's texts: sizes of files and folders, comments, paths of a machine, dependencies, references and
// figures.
import { dirname, join } from 'node:path/posix'
import { type Files, isGenerated, isSource } from './source-files.ts'

const LINES_MAX = 600

export function longFiles(files: Files): string[] {
  return [...files]
    .filter(([path]) => /^(src|native)\//.test(path) && !isGenerated(path))
    .map(([path, text]) => ({ path, lineCount: text.split('\n').length - 1 }))
    .filter(({ lineCount }) => lineCount > LINES_MAX)
    .map(({ path, lineCount }) => `${path} has ${lineCount} lines: ${LINES_MAX} is two nouns`)
}

/** The formatter wraps code at this width, but leaves comments alone. */
const COLUMNS_MAX = 120

function codeLines(files: Files): { place: string; line: string }[] {
  return [...files]
    .filter(([path]) => /\.(ts|mjs|cc|h)$/.test(path) && !isGenerated(path))
    .flatMap(([path, text]) => text.split('\n').map((line, index) => ({ place: `${path}:${index + 1}`, line })))
}

export function longComments(files: Files): string[] {
  return codeLines(files)
    .filter(({ line }) => line.length > COLUMNS_MAX && /^\s*(\/\/|\/\*\*|\*) (?!biome-ignore)/.test(line))
    .map(({ place }) => `${place} has a comment of more than ${COLUMNS_MAX} columns: wrap it`)
}

/** A tuple of declarations, or the spread of an object literal, only saves lines. */
export function packedLines(files: Files): string[] {
  return codeLines(files)
    .filter(({ line }) => /^\s*(export )?(const|let) \[[^.\]]*\] = \[(?!\.\.\.)(?!.*\]\.)|^\s*\.\.\.\{ /.test(line))
    .map(({ place }) => `${place} packs several names into one line: give each its own`)
}

const FILES_MAX = 32
/** These folders have a file for each API, schema or utility. */
const FLAT_FOLDERS = new Set(['src/server/api', 'src/base/lib', 'src/base/wire/generated', 'src/base/wire/schema'])

export function crowdedFolders(files: Files): string[] {
  const folders = [...files.keys()].filter(isSource).map(dirname)
  return [...new Set(folders)]
    .filter((folder) => !FLAT_FOLDERS.has(folder) && folders.filter((each) => each === folder).length > FILES_MAX)
    .map((folder) => `${folder} has more than ${FILES_MAX} files: give it subfolders`)
}

/** The words are split, so that this file does not break its own rules. */
const TRACES: readonly RegExp[] = [
  new RegExp(`(?<![\\w.$}])/(${['work', 'root', 'home', 'Users'].join('|')})/\\w`),
  // The name of Maven's XML namespace is no address.
  new RegExp(`https?://[\\w.-]*(${['registry', 'maven', 'pypi', 'crates'].join('|')})[\\w.-]*(?!/POM/)(?![\\w.-])`),
  new RegExp(`\\b(${['TO', 'FIX'].map((start, index) => start + ['DO', 'ME'][index]).join('|')})\\b`),
]

export function traces(files: Files): string[] {
  return [...files].flatMap(([path, text]) =>
    text.split('\n').flatMap((line, index) => {
      const found = TRACES.map((trace) => trace.exec(line)?.[0]).find((match) => match !== undefined)
      return found === undefined ? [] : [`${path}:${index + 1} says ${found}`]
    }),
  )
}

export function looseDependencies(files: Files): string[] {
  const manifest = JSON.parse(files.get('package.json') ?? '{}') as Record<string, Record<string, string>>
  const reasons = files.get('CONTRIBUTING.md') ?? ''
  return Object.entries({ ...manifest.dependencies, ...manifest.devDependencies }).flatMap(([name, version]) => [
    ...(/^(npm:[\w-]+@)?\d+\.\d+\.\d+$/.test(version) ? [] : [`${name} ${version} is not pinned to one version`]),
    ...(reasons.includes(`\`${name}\``) ? [] : [`CONTRIBUTING.md does not say why ${name}`]),
  ])
}

const GLOSSARY = 'src/glossary.md'

/** The pages that explain the source: src/README.md, the glossary, and a README in some folders. */
function sourcePages(files: Files): [path: string, text: string][] {
  return [...files].filter(([path]) => path === GLOSSARY || /^src\/([\w-]+\/)*README\.md$/.test(path))
}

/** A term has one meaning if only the glossary defines terms, and each once. A row may define several. */
export function ambiguousTerms(files: Files): string[] {
  const cells = [...(files.get(GLOSSARY) ?? '').matchAll(/^\| (?!Term \||-)(.+?) \|/gm)]
  const terms = cells.flatMap(([, cell]) => cell!.toLowerCase().split(', '))
  return [
    ...terms.filter((term, i) => terms.indexOf(term) < i).map((term) => `${GLOSSARY} defines ${term} twice`),
    ...[...files]
      .filter(
        ([path, text]) => /^(src|native)\/.*\.md$/.test(path) && path !== GLOSSARY && /^\| *Term *\|/im.test(text),
      )
      .map(([path]) => `${path} has a table of terms: they belong in ${GLOSSARY}`),
  ]
}

/** Checks each `file.ts:name` in the pages of the source. A path starts at src/, or else at the root of the project. */
export function deadReferences(files: Files): string[] {
  return sourcePages(files).flatMap(([page, text]) =>
    [...text.matchAll(/`([\w./-]+\.(?:ts|cc|h))(?::(\w+))?`/g)].flatMap(([reference, path, name]) => {
      const source = files.get(`src/${path}`) ?? files.get(path!)
      if (source === undefined) return [`${page} speaks of ${reference}, but there is no such file`]
      if (name !== undefined && !new RegExp(`\\b${name}\\b`).test(source)) {
        return [`${page} speaks of ${reference}, but there is no ${name} in it`]
      }
      return []
    }),
  )
}

/** Returns the relative links of all pages that lead nowhere, in a clone or in the npm package. */
export function deadLinks(files: Files): string[] {
  const { files: packed = [] } = JSON.parse(files.get('package.json') ?? '{}') as { files?: readonly string[] }
  const isBelow = (path: string, folder: string) => path === folder || path.startsWith(`${folder}/`)
  const isPacked = (path: string) =>
    path === 'README.md' ||
    (packed.some((entry) => isBelow(path, entry.replace('/*.md', ''))) && !packed.includes(`!${path}`))
  const pages = [...files].filter(([path]) => path.endsWith('.md'))
  const anchors = new Map(pages.map(([path, text]) => [path, anchorsOf(text)]))
  return pages.flatMap(([page, text]) =>
    [...text.matchAll(/\]\((?!https?:)([^)#]*)(?:#([^)]*))?\)/g)].flatMap(([, link, anchor]) => {
      const target = link === '' ? page : join(dirname(page), link!)
      if (!files.has(target) && ![...files.keys()].some((path) => isBelow(path, target)))
        return [`${page} links to ${target}, which is not there`]
      if (anchor !== undefined && !anchors.get(target)?.has(anchor)) {
        return [`${page} links to ${target}#${anchor}, but there is no such heading`]
      }
      return !isPacked(page) || isPacked(target) ? [] : [`${page} links to ${target}, which is not in the npm package`]
    }),
  )
}

/** Returns the anchors that GitHub makes of the headings. It numbers those that repeat. */
export function anchorsOf(text: string): Set<string> {
  const anchors = new Set<string>()
  for (const [, heading] of text.matchAll(/^#+ (.*)$/gm)) {
    const plain = heading!
      .toLowerCase()
      .replace(/[^\w\- ]/g, '')
      .replaceAll(' ', '-')
    let anchor = plain
    for (let number = 1; anchors.has(anchor); number++) anchor = `${plain}-${number}`
    anchors.add(anchor)
  }
  for (const [, id] of text.matchAll(/<a id="([^"]+)">/g)) anchors.add(id!)
  return anchors
}

/**
 * Figures that no measurement has: each row of a table in docs/performance.md must agree with the result that it, or
 * the row above it, links to. Each figure of README.md that has a unit must be in docs/performance.md.
 */
export function unmeasuredFigures(files: Files): string[] {
  const performance = files.get('docs/performance.md') ?? ''
  let result = ''
  const inTables = performance.split('\n').flatMap((line) => {
    if (!line.startsWith('|')) result = ''
    result = /\]\(\.\.\/(bench\/results\/[^)]+)\)/.exec(line)?.[1] ?? result
    const figures = [...line.matchAll(/(?<=\| )\d[\d.,]*(?=( million)? \|)/g)].map(([figure]) => figure)
    const measured = files.get(result) ?? ''
    return figures
      .filter((figure) => !hasFigure(measured, figure))
      .map(
        (figure) =>
          `docs/performance.md says ${figure}, but ${result === '' ? 'links to no result' : `${result} does not`}`,
      )
  })
  const inReadme = [...(files.get('README.md') ?? '').matchAll(/\b\d+,\d{3}\b|\b\d[\d.]*(?=\s(MB|CPU-s|s\b))/g)]
    .filter(([figure]) => !hasFigure(performance, figure))
    .map(([figure]) => `README.md says ${figure}, but docs/performance.md does not`)
  return [...inTables, ...inReadme]
}

function hasFigure(text: string, figure: string): boolean {
  return text.split(/[^\d.,]+/).includes(figure)
}
