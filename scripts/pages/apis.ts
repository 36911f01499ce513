// The table of docs/apis.md, from the tables that the listeners dispatch by.

import { apis } from '../../src/base/wire/generated/apis.ts'
import { type ApiTable, brokerApis, controllerApis } from '../../src/server/api/table.ts'
import { table } from './markdown.ts'

export function apiTables(): Record<string, string> {
  const versions = (key: number, listener: ApiTable) => {
    const api = listener.all.get(key)
    return api === undefined ? '' : [...new Set([api.minVersion, api.maxVersion])].join('-')
  }
  const rows = apis
    .filter(({ key }) => brokerApis.all.has(key) || controllerApis.all.has(key))
    .map(({ key, name }) => [`${key}`, name, versions(key, brokerApis), versions(key, controllerApis)])
  return { apis: table(['Key', 'API', 'Broker listener', 'Controller listener'], rows) }
}
