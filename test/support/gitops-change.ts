/** A closed shop that Flux or Argo CD deploys, as the two sides of a change. */
import { cpSync } from 'node:fs'
import { copyOfCase } from './review-copy'

/** `deployer` names a file of deployers, which `inBase` edits on both sides. */
export function gitOpsChange(deployer: string, inBase = (text: string): string => text) {
  const copy = copyOfCase('gitops', 'test/review-files/changes')
  copy.write('base/clusters/prod/root.yaml', inBase(copy.read(`deployers/${deployer}.yaml`)))
  cpSync(copy.path('base'), copy.path('head'), { recursive: true })
  const words = './head --base ./base --flows ./flows.jsonl --from ./cluster.yaml'
  return {
    path: copy.path,
    run: copy.run,
    /** Edits or adds a file of the change. */
    edit(file: string, change: (text: string) => string, side = 'head'): void {
      const name = `${side}/${file}`
      copy.write(name, change(copy.has(name) ? copy.read(name) : ''))
    },
    review: (...more: string[]) => copy.review(words, ...more),
    reviewUnrecorded: () => copy.review('./head --base ./base'),
    print: (...more: string[]) => copy.run(`policy review ${words}`, ...more),
  }
}
