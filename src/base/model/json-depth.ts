/** It only counts brackets, so it can run before untrusted JSON is parsed. */
export function isDeeperThan(json: string, depthMax: number): boolean {
  let depth = 0
  let isInString = false
  for (let at = 0; at < json.length; at++) {
    const character = json[at]
    if (character === '"') isInString = !isInString
    else if (isInString) at += character === '\\' ? 1 : 0
    else if (character === ']' || character === '}') depth--
    else if ((character === '[' || character === '{') && ++depth > depthMax) return true
  }
  return false
}
