/** Finds the comments, labels and annotations that a person has added to one of Portolan's policies. */

import { printRef } from '#base/finding'
import { recordOf } from '#base/json'
import { refOf } from '#objects/model/meta'
import { parseNode } from '#policies/files/edit-yaml'
import { unwrapComments } from '#policies/files/wrapped-comments'
import type { Edited } from '#policies/reconcile/edit-workspace'
import { documentOf, generatedPoliciesOf, specOf } from '#policies/reconcile/generated-policies'
import { folderOf } from '#policies/reconcile/target'
import { emptyRuleComment } from '#policies/rules/render-cilium-policy'
import type { Workspace } from '#policies/store/workspace'
import { isCompiledComment, sourceComment } from './rule-comments'

/** True if a policy without rules has a comment, a label or an annotation that Portolan does not write. */
export function hasNotes(document: string): boolean {
  const { labels, annotations } = recordOf(recordOf(parseNode(document)?.toJSON()).metadata)
  const keys = [labels, annotations].flatMap((map) => Object.keys(recordOf(map)))
  return !keys.every(isOwnKey) || !commentsIn(document).every(isOfPrinter)
}

export function isOwnKey(key: string): boolean {
  return key.startsWith('portolan.dev/') || key === 'app.kubernetes.io/managed-by'
}

function commentsIn(text: string): readonly string[] {
  return [...unwrapComments(text).matchAll(/(?:^|\s)#(.*)/gm)].map(([, comment = '']) => comment.trim())
}

function isOfPrinter(comment: string): boolean {
  return /^rule [\da-f]+$/.test(comment) || comment === emptyRuleComment || comment === sourceComment
}

/** Returns the files in which a write has dropped a person's comment, because it has printed their `spec` anew. */
export function filesWithLostComments(given: Workspace, { workspace, paths }: Edited): readonly string[] {
  const lost = [...paths].flatMap(([namespace, changed]) => {
    if (!given.has(namespace)) return []
    const folder = folderOf(given, namespace)
    return generatedPoliciesOf(folder).flatMap((policy) => {
      const path = folder.parsed.manifests.get(printRef(refOf(policy.meta)))?.origin.file ?? ''
      if (!changed.has(path)) return []
      const kept = new Set(commentsIn(workspace.get(namespace)?.files.get(path) ?? ''))
      const isLost = (comment: string): boolean =>
        !kept.has(comment) && !isOfPrinter(comment) && !isCompiledComment(comment)
      return commentsIn(specOf(documentOf(folder, policy))).some(isLost) ? folder.root + path : []
    })
  })
  return [...new Set(lost)]
}
