// Reads the XML documents of S3: a page of a listing, and the description of an error.
import type * as Xml from '@rgrove/parse-xml'
import { requireLibrary } from '../../../../base/lib/libraries.ts'

/** Returns the root element, or null if the bytes are no complete document of XML. */
export function rootOf(bytes: Buffer): Xml.XmlElement | null {
  const { parseXml } = requireLibrary<typeof Xml>('@rgrove/parse-xml')
  try {
    return parseXml(bytes.toString().trim()).root
  } catch {
    return null
  }
}

/** Returns the text of each element with this name, at any depth, and leaves out empty ones. */
export function textsOf(element: Xml.XmlElement | null, name: string): string[] {
  if (element === null) return []
  if (element.name === name) return element.text === '' ? [] : [element.text]
  return element.children.flatMap((child) => ('children' in child ? textsOf(child, name) : []))
}

/** Returns the code of an error, such as `NoSuchKey`. */
export function errorCodeOf(bytes: Buffer): string | undefined {
  return textsOf(rootOf(bytes), 'Code')[0]
}
