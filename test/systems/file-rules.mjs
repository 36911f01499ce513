// Prints what a system does with open files, names and letter case, as JSON. The argument is an empty directory. The
// likeness of Windows and Node's own build for Windows both run it, and must agree.
import fs from 'node:fs'

process.chdir(process.argv[2])
const outcomes = {}

function note(situation, action) {
  try {
    outcomes[situation] = action() ?? 'works'
  } catch (error) {
    outcomes[situation] = error.code
  }
}

/** Makes a file, and keeps it open during the action. */
function whileOpen(path, flags, action) {
  fs.writeFileSync(path, 'old')
  const descriptor = fs.openSync(path, flags)
  try {
    return action(descriptor)
  } finally {
    fs.closeSync(descriptor)
  }
}

for (const folder of ['renamed', 'removed', 'empty', 'other', 'Upper']) fs.mkdirSync(folder)
fs.writeFileSync('new', 'new')
note('flush a file that is open for reading', () => whileOpen('a', 'r', fs.fdatasyncSync))
note('flush a file that is open for writing', () => whileOpen('b', 'r+', fs.fdatasyncSync))
note('cut a file that is open for appending', () => whileOpen('c', 'a', (file) => fs.ftruncateSync(file, 1)))
note('rename an open file', () => whileOpen('d', 'r', () => fs.renameSync('d', 'd2')))
note('replace an open file', () => whileOpen('e', 'r', () => fs.renameSync('new', 'e')))
note('rename a folder with an open file', () => whileOpen('renamed/f', 'r', () => fs.renameSync('renamed', 'r2')))
note('replace an empty folder', () => fs.renameSync('other', 'empty'))
whileOpen('removed/g', 'r', () => {
  note('remove an open file', () => fs.unlinkSync('removed/g'))
  note('list its folder', () => fs.readdirSync('removed').join())
  note('remove its folder', () => fs.rmdirSync('removed'))
  note('use its name', () => fs.writeFileSync('removed/g', ''))
})
note('find a name in another case', () => fs.existsSync('uPPER'))
note('make a name in another case', () => fs.mkdirSync('upper'))
note('make a name with a question mark', () => fs.writeFileSync('what?', ''))
note('make a name of 256 characters', () => fs.mkdirSync('n'.repeat(256)))
note('make the name of a device', () => fs.mkdirSync('aux.events-0'))
note('make a path of 1,200 characters', () => void fs.mkdirSync(`${'p'.repeat(199)}/`.repeat(6), { recursive: true }))
process.stdout.write(JSON.stringify(outcomes))
