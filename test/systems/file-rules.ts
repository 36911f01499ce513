// What file-rules.mjs must print on Windows. The sources are named in test/kit/other-files.mjs.

export const ON_WINDOWS = {
  'flush a file that is open for reading': 'EPERM',
  'flush a file that is open for writing': 'works',
  'cut a file that is open for appending': 'EPERM',
  'rename an open file': 'works',
  'replace an open file': 'EPERM',
  'rename a folder with an open file': 'EPERM',
  'replace an empty folder': 'EPERM',
  'remove an open file': 'works',
  'list its folder': 'g',
  'remove its folder': 'ENOTEMPTY',
  'use its name': 'EPERM',
  'find a name in another case': true,
  'make a name in another case': 'EEXIST',
  'make a name with a question mark': 'ENOENT',
  'make a name of 256 characters': 'ENOENT',
  'make the name of a device': 'works',
  'make a path of 1,200 characters': 'works',
}

/** Wine 8 allows three things that Windows refuses, so only the likeness tests them. */
export const UNDER_WINE = {
  ...ON_WINDOWS,
  'cut a file that is open for appending': 'works',
  'rename a folder with an open file': 'works',
  'use its name': 'works',
}
