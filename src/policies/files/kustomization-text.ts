/** The text of a kustomization that only lists the files of its folder. */

const header = '# Portolan keeps this list equal to the policies of this folder.'

export function printKustomization(resources: readonly string[], isGenerated = true): string {
  const items = resources.toSorted().map((name) => `\n  - ${/^[\w./-]+$/.test(name) ? name : JSON.stringify(name)}`)
  const type = 'apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\n'
  return `${isGenerated ? `${header}\n` : ''}${type}resources:${items.join('') || ' []'}\n`
}

const generatedLine = /^(?:(?:apiVersion|kind): \S+|resources:(?: \[\])?| *- \w[\w.-]*\.ya?ml|[<=>|]{7}.*|)$/

/**
 * Returns the files of a kustomization that Portolan may overwrite, also with a merge conflict.
 * It is the user's if it lacks the header, or if a person has added anything else.
 */
export function parseGeneratedKustomization(text: string): readonly string[] | undefined {
  const [first, ...lines] = text.split(/\r?\n/)
  if (first !== header || !lines.every((line) => generatedLine.test(line))) return undefined
  return lines.flatMap((line) => /^ *- (.+)/.exec(line)?.[1] ?? [])
}
