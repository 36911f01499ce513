// The results of a run, to read.

const TABLE = /^\| Client .*\n(?:\|.*\n)+/m

export function isOk({ error, codecs, groups }) {
  if (error !== undefined) return false
  return Object.values(codecs).every((found) => found === 'ok') && Object.values(groups).every(({ ok }) => ok)
}

/** The page with its table of clients replaced by the one of these results. */
export function withTable(page, results) {
  if (!TABLE.test(page)) throw new Error('the page has no table of clients')
  return page.replace(TABLE, () => table(results))
}

export function table(results) {
  const rows = results.map(({ client, version, runtime, codecs, groups, error }) => [
    client,
    version,
    runtime,
    error !== undefined ? 'failed' : listed(codecs, (found) => found === 'ok'),
    error !== undefined ? 'failed' : listed(groups, ({ ok }) => ok),
  ])
  const head = ['Client', 'Version', 'Runtime', 'Round trip', 'Consumer group']
  return `${[head, head.map(() => '---'), ...rows].map((row) => `| ${row.join(' | ')} |`).join('\n')}\n`
}

/** What is ok; what is not, after it. */
function listed(found, isFine) {
  const names = Object.keys(found)
  const fine = names.filter((name) => isFine(found[name]))
  const bad = names.filter((name) => !isFine(found[name]))
  return [fine.join(', '), bad.length === 0 ? '' : `**not** ${bad.join(', ')}`].filter((each) => each !== '').join('; ')
}
