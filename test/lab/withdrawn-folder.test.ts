/** A change keeps the folder of a namespace, and takes it from Flux, which then deletes its policies. */

import { expect, test } from 'vitest'
import { millApps, millPolicies, repositoryWith } from '../support/handwritten-mill'
import { describeLab } from './describe-lab'
import { useRenderTools } from './repository-fixtures'

const flux = (name: string, path: string): string =>
  `apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata: {name: ${name}, namespace: flux-system}\nspec: {path: ./${path}, prune: true, sourceRef: {kind: GitRepository, name: flux-system}}\n`

async function importedMill() {
  const mill = repositoryWith({
    '.git/HEAD': 'ref: refs/heads/main\n',
    'apps/apps.yaml': Object.values(millApps).join('---\n'),
    'apps/policies.yaml': Object.values(millPolicies).join('---\n'),
    'apps/kustomization.yaml': 'resources:\n  - apps.yaml\n  - policies.yaml\n',
    'clusters/prod/sync.yaml': [flux('flux-system', 'clusters/prod'), flux('apps', 'apps')].join('---\n'),
  })
  expect(await mill.run('policy', 'import', '.')).toMatchObject({ code: 0 })
  mill.merge()
  const review = async () => {
    const { code, out } = await mill.run('policy', 'review', './clusters/prod', '--base', '../base')
    return { code, text: out.replaceAll(/\s+/g, ' ') }
  }
  return { ...mill, review }
}

describeLab('the check of a pull request', () => {
  useRenderTools()

  test('fails if the kustomization no longer lists the folder, and says to list it again', async () => {
    const mill = await importedMill()
    mill.write('apps/kustomization.yaml', 'resources:\n  - apps.yaml\n')
    const { code, text } = await mill.review()
    expect(code).toBe(1)
    expect(text).toContain('The change takes policies/prod/mill from its deployer.')
    expect(text).not.toContain('portolan policy compile')
  })

  test('passes if the folder gets a deployer of its own', async () => {
    const mill = await importedMill()
    mill.write('apps/kustomization.yaml', 'resources:\n  - apps.yaml\n')
    mill.write('clusters/prod/policies.yaml', flux('policies', 'policies/prod/mill'))
    const { code, text } = await mill.review()
    expect(code, text).toBe(0)
  })
})
