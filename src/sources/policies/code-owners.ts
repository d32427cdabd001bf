/** Reads whether CODEOWNERS guards the lines of a repository. */

import { readFileSync } from 'node:fs'
import { accessFile } from '#policies/access/access-line'
import { decisionsFile } from '#policies/store/decisions'
import { join } from '#system/paths'
import { isFile } from './trace-policies'

/** GitHub and GitLab look in these places. */
const places = ['.github/CODEOWNERS', '.gitlab/CODEOWNERS', 'CODEOWNERS', 'docs/CODEOWNERS']

/** True if it names the decisions file, and not the access file, which has the denials. */
export function guardsOnlyDecisions(root: string): boolean {
  const text = places
    .map((place) => join(root, place))
    .filter(isFile)
    .map((path) => readFileSync(path, 'utf8').replaceAll(/#.*/g, ''))
    .join('\n')
  return text.includes(decisionsFile) && !text.includes(accessFile) && !text.includes('portolan-*')
}
