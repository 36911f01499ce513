// The subjects of the schema registry, and one subject with the difference between two of its versions.
import type { Page, SubjectRow, SubjectVersion } from '../../responses.ts'
import { get } from '../api.ts'
import { element, facts, fill, linkTo } from '../dom.ts'
import { count } from '../format.ts'
import { listing } from '../listing.ts'
import { filterNote, loadOnce, type ViewContext } from '../view.ts'

const ROWS = 50
const TAGS = { same: 'span', added: 'ins', removed: 'del' } as const

export function showSubjects(context: ViewContext): void {
  const list = listing<SubjectRow>({
    context,
    caption: 'Subjects',
    rowsMax: ROWS,
    sorting: { by: 'subject', isDescending: false },
    get: (query) => get<Page<SubjectRow>>('subjects', query, context.signal),
    columns: [
      {
        title: 'Subject',
        sort: 'subject',
        cell: ({ subject }) => element('a', { href: linkTo('subject', { name: subject }) }, subject),
      },
      { title: 'Format', cell: ({ schemaType }) => element('span', { class: 'word' }, schemaType) },
      { title: 'Version', isNumber: true, cell: ({ version }) => version },
      { title: 'Id', isNumber: true, isMinor: true, cell: ({ id }) => id },
    ],
  })
  const tools = element('div', { class: 'tools' }, list.search)
  fill(context.main, element('h1', {}, 'Schemas'), filterNote(context, 'subjects of topics'), tools, list.element)
}

export function showSubject(context: ViewContext): void {
  const name = context.values.get('name') ?? ''
  const summary = element('div')
  const text = element('div')
  const version = element('select')
  const against = element('select')
  let requestCount = 0
  const load = (values: Readonly<Record<string, string>>) =>
    loadOnce(context, async () => {
      const mine = ++requestCount
      const shown = await get<SubjectVersion>('subject', { ...values, name }, context.signal)
      if (mine !== requestCount) return
      const options = (chosen: number) =>
        shown.versions.map((each) => element('option', { selected: each === chosen }, each))
      fill(version, ...options(shown.version))
      fill(against, ...options(shown.against))
      fill(summary, facts({ Format: shown.schemaType, Id: `${shown.id}`, Compatibility: shown.compatibilityLevel }))
      fill(text, ...schemaOf(shown))
      context.remember({ name, ...values })
      context.showError(null)
    })
  version.addEventListener('change', () => load({ version: version.value }))
  against.addEventListener('change', () => load({ version: version.value, against: against.value }))
  const labelled = (label: string, field: HTMLElement) => element('label', {}, element('span', {}, label), field)
  fill(
    context.main,
    element('p', { class: 'trail' }, element('a', { href: linkTo('schemas') }, 'Schemas')),
    element('h1', {}, name),
    summary,
    element('div', { class: 'tools' }, labelled('Version', version), labelled('Compared with', against)),
    text,
  )
  load(Object.fromEntries(context.values))
}

function schemaOf({ lines, lineCount, references }: SubjectVersion): (HTMLElement | null)[] {
  const links = references.map(({ subject, version }) =>
    element(
      'li',
      {},
      element(
        'a',
        { href: linkTo('subject', { name: subject, version: `${version}` }) },
        `${subject}, version ${version}`,
      ),
    ),
  )
  return [
    element('pre', { class: 'schema' }, ...lines.map(({ change, text }) => element(TAGS[change], {}, text))),
    lineCount > lines.length
      ? element('p', { class: 'quiet' }, `The first ${count(lines.length)} of ${count(lineCount)} lines`)
      : null,
    ...(links.length === 0 ? [] : [element('h2', {}, 'References'), element('ul', {}, ...links)]),
  ]
}
