// The lists of SCRAM users, ACLs and quotas.
import type { AclRow, Page, QuotaRow, UserRow } from '../../responses.ts'
import { get } from '../api.ts'
import { button, type Child, element, fill, linkTo, tabs } from '../dom.ts'
import { listing } from '../listing.ts'
import type { Column } from '../table.ts'
import type { ViewContext } from '../view.ts'
import { addAcl, addUser, changePassword, deleteUser, removeAcl, sentenceOf } from './security-changes.ts'

const ROWS = 100
const TABS = { users: 'Users', acls: 'ACLs', quotas: 'Quotas' } as const

interface Tab<Row> {
  /** It is the name of the endpoint too. */
  readonly name: keyof typeof TABS
  readonly note: string
  /** The list is sorted by the first at the start. */
  readonly columns: readonly Column<Row>[]
  readonly add?: readonly [text: string, open: (onDone: () => void) => void]
  readonly actions?: (row: Row, onDone: () => void) => Child[]
}

const USERS: Tab<UserRow> = {
  name: 'users',
  note: 'These users log in with SCRAM. Those of PLAIN, OAuth and certificates are not stored in the cluster.',
  columns: [
    {
      title: 'User',
      sort: 'name',
      cell: ({ name }) => element('a', { href: linkTo('security', { tab: 'acls', search: `User:${name} ` }) }, name),
    },
    {
      title: 'Mechanisms',
      isMinor: true,
      cell: ({ credentials }) => credentials.map(({ mechanism }) => mechanism).join(', '),
    },
  ],
  add: ['Add a user', addUser],
  actions: ({ name }, onDone) => [
    button('Password', () => changePassword(name, onDone), { 'aria-label': `Password of ${name}` }),
    button('Delete', () => deleteUser(name, onDone), { class: 'danger', 'aria-label': `Delete ${name}` }),
  ],
}

const ACLS: Tab<AclRow> = {
  name: 'acls',
  note: 'An ACL that denies overrides all that allow. Super users need none.',
  columns: [
    { title: 'Principal', sort: 'principal', cell: ({ principal }) => principal },
    {
      title: 'Operation',
      cell: ({ permission, operation, host }) =>
        element(
          'span',
          { class: permission === 'Deny' ? 'ill' : null },
          `${permission} ${operation}${host === '*' ? '' : ` from ${host}`}`,
        ),
    },
    {
      title: 'Resource',
      sort: 'resourceName',
      cell: ({ resourceType, resourceName, patternType }) =>
        element(
          'span',
          {},
          element(
            'span',
            { class: 'quiet' },
            patternType === 'Prefixed' ? `${resourceType} prefix ` : `${resourceType} `,
          ),
          resourceName,
        ),
    },
  ],
  add: ['Add an ACL', addAcl],
  actions: (acl, onDone) => [
    button('Remove', () => removeAcl(acl, onDone), { class: 'danger', 'aria-label': `Remove: ${sentenceOf(acl)}` }),
  ],
}

const QUOTAS: Tab<QuotaRow> = {
  name: 'quotas',
  note: 'Each broker applies a quota by itself. To change one, use the command: millrace quota',
  columns: [
    { title: 'Entity', sort: 'entity', cell: ({ entity }) => entity },
    { title: 'Quota', cell: ({ key }) => key },
    {
      title: 'Value',
      isNumber: true,
      cell: ({ value }) => value.toLocaleString('en', { maximumSignificantDigits: 17 }),
    },
  ],
}

export function showSecurity(context: ViewContext): void {
  const chosen = context.values.get('tab')
  if (chosen === 'acls') showTab(context, ACLS)
  else if (chosen === 'quotas') showTab(context, QUOTAS)
  else showTab(context, USERS)
}

function showTab<Row>(context: ViewContext, { name, note, columns, add, actions }: Tab<Row>): void {
  const { main, signal } = context
  const buttons = (row: Row) => element('span', { class: 'actions' }, ...actions!(row, () => list.reload()))
  const list = listing<Row>({
    context,
    caption: TABS[name],
    rowsMax: ROWS,
    sorting: { by: columns[0]!.sort!, isDescending: false },
    get: (query) => get<Page<Row>>(name, query, signal),
    others: () => ({ tab: name }),
    columns: actions ? [...columns, { title: '', cell: buttons }] : columns,
  })
  const adding = add ? button(add[0], () => add[1](list.reload)) : null
  fill(
    main,
    element('h1', {}, 'Security'),
    tabs('security', {}, TABS, name),
    element('p', { class: 'quiet' }, note),
    element('div', { class: 'tools' }, list.search, adding),
    list.element,
  )
}
