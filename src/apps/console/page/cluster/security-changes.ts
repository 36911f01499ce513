// The dialogs that change users and ACLs.
import { Operation, ResourceType } from '../../../../base/model/acl.ts'
import type { AclRow } from '../../responses.ts'
import { ApiError, change, type Values } from '../api.ts'
import { type Field, openDialog } from '../dialog.ts'

const PASSWORD_FIELDS: readonly Field[] = [
  { name: 'password', text: 'Password', type: 'password', isRequired: true },
  { name: 'again', text: 'Repeat it', type: 'password', isRequired: true },
]

export function addUser(onDone: () => void): void {
  openDialog({
    title: 'Add a user',
    text: 'The user gets both SCRAM mechanisms. ACLs say what it may do.',
    fields: [{ name: 'user', text: 'Name', isRequired: true }, ...PASSWORD_FIELDS],
    submitText: 'Add',
    onDone: (values) => setPassword(values).then(onDone),
  })
}

export function changePassword(user: string, onDone: () => void): void {
  openDialog({
    title: `Change the password of ${user}`,
    text: 'Open connections stay.',
    fields: PASSWORD_FIELDS,
    submitText: 'Change',
    onDone: (values) => setPassword({ ...values, user, replace: 'yes' }).then(onDone),
  })
}

async function setPassword({ again, ...values }: Values): Promise<void> {
  if (again !== values.password) throw new ApiError(400, 'The two passwords differ.')
  await change('add-user', values)
}

export function deleteUser(user: string, onDone: () => void): void {
  openDialog({
    title: `Delete the user ${user}?`,
    text: 'Its connections end. Its ACLs and quotas stay.',
    fields: [],
    submitText: 'Delete',
    isDangerous: true,
    onDone: () => change('delete-user', { user }).then(onDone),
  })
}

export function addAcl(onDone: () => void): void {
  const isNamed: Field['isShown'] = ({ resourceType }) => resourceType !== 'Cluster'
  openDialog({
    title: 'Add an ACL',
    fields: [
      { name: 'principal', text: 'Principal (User:name, or User:* for all)', isRequired: true },
      { name: 'permission', text: 'Permission', choices: ['Allow', 'Deny'] },
      { name: 'operation', text: 'Operation', choices: [...Object.keys(Operation), 'All'] },
      { name: 'resourceType', text: 'Resource type', choices: Object.keys(ResourceType) },
      { name: 'resourceName', text: 'Resource name (* for all)', isRequired: true, isShown: isNamed },
      { name: 'patternType', text: 'Pattern', choices: ['Literal', 'Prefixed'], isShown: isNamed },
      { name: 'host', text: "The client's IP address or range (* for all)", value: '*', isRequired: true },
    ],
    submitText: 'Add',
    async onDone(values) {
      // A pasted blank would make an ACL that looks right and matches nothing.
      const acl = Object.fromEntries(Object.entries(values).map(([name, value]) => [name, value.trim()]))
      await change('add-acl', isNamed(values) ? acl : { ...acl, patternType: 'Literal' })
      onDone()
    },
  })
}

export function removeAcl(acl: AclRow, onDone: () => void): void {
  openDialog({
    title: 'Remove this ACL?',
    text: sentenceOf(acl),
    fields: [],
    submitText: 'Remove',
    isDangerous: true,
    onDone: () => change('remove-acl', acl).then(onDone),
  })
}

export function sentenceOf({
  permission,
  principal,
  host,
  operation,
  resourceType,
  resourceName,
  patternType,
}: AclRow) {
  return `${permission} ${principal} from ${host} to ${operation} ${resourceType} ${resourceName} (${patternType})`
}
