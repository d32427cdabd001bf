/** The policies and workloads in files such as `policy.yaml.tpl`. Nothing shows how they are rendered, so they are only named. */

import { Failure } from '#base/failure'
import type { Finding } from '#base/finding'
import { joinWithLimit, pluralize } from '#base/text'
import type { Gap } from '#objects/model/gap'
import { sourceFinding } from '../findings'
import { progressFromOptions, readTreeFile } from '../read-text'
import { isSideline, type RepositoryLayout } from './find-units'
import { kindsIn } from './read-manifest'

/** `name` is relative to the repository. */
export type TemplateFile = {
  readonly name: string
  readonly text: string
  readonly holds: 'policies' | 'workloads'
}

const workloadKind = /^(?:Deployment|StatefulSet|DaemonSet|ReplicaSet|CronJob|Job|Pod|Rollout)$/
const hint = 'render the templates, and pass the directory with the result'

/** Reads the templates with policies or workloads, except tests and examples. An unreadable file can have policies. */
export async function readTemplateFiles({
  templateFiles,
  boundary,
  readBytes,
}: RepositoryLayout): Promise<readonly TemplateFile[]> {
  const found: TemplateFile[] = []
  for (const path of templateFiles) {
    const name = boundary.nameOf(path)
    if (isSideline(name)) continue
    try {
      const { decoded } = await readTreeFile(path, { readBytes }, progressFromOptions({}))
      const text = decoded.kind === 'text' ? decoded.text : (decoded.excerpt ?? '')
      const kinds = kindsIn(text)
      if (kinds.some((kind) => kind.endsWith('NetworkPolicy'))) found.push({ name, text, holds: 'policies' })
      else if (kinds.some((kind) => workloadKind.test(kind))) found.push({ name, text, holds: 'workloads' })
    } catch (error) {
      if (!(error instanceof Failure)) throw error
      found.push({ name, text: '', holds: 'policies' })
    }
  }
  return found
}

/** Names the unread workloads. */
export function notesOfTemplateFiles(files: readonly TemplateFile[]): readonly Finding[] {
  return describe(files, 'workloads').map((message) => sourceFinding('source.unit-skipped', { message, hint }))
}

/** Names the unread policies, which can change any result. */
export function gapsOfTemplateFiles(files: readonly TemplateFile[]): readonly Gap[] {
  return describe(files, 'policies').map((message) => ({
    reason: 'unsupported',
    isTemplate: true,
    kind: 'NetworkPolicy',
    message,
    hint,
  }))
}

function describe(files: readonly TemplateFile[], content: TemplateFile['holds']): readonly string[] {
  const names = files.filter(({ holds }) => holds === content).map(({ name }) => name)
  if (names.length === 0) return []
  return [`the ${content} in ${pluralize(names.length, 'template file')} are not read (${joinWithLimit(names, 3)})`]
}
