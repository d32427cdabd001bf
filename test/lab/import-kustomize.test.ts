/** `policy import` and `policy compile` in repositories that Kustomize renders. */

import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { accessAtEachEnd, deployment, millApps, millPolicies, repositoryWith } from '../support/handwritten-mill'
import { describeLab } from './describe-lab'
import { useRenderTools } from './repository-fixtures'

type Repository = ReturnType<typeof repositoryWith>

const listing = (paths: readonly string[]): string => `resources:\n${paths.map((path) => `  - ${path}\n`).join('')}`

const render = (repository: Repository, directory: string): string =>
  execFileSync('kubectl', ['kustomize', repository.path(directory)], { encoding: 'utf8' })

describeLab('a repository with kustomizations', () => {
  useRenderTools()

  test('deploys the same access and the same workloads after an import', async () => {
    const { 'policies/silo.yaml': ofSilo, ...others } = millPolicies
    const mill = repositoryWith({
      ...millApps,
      ...others,
      'apps/silo.yaml': `${millApps['apps/silo.yaml']}---\n${ofSilo}`,
      'policies/kustomization.yaml': listing(Object.keys(others).map((path) => path.replace('policies/', ''))),
      'kustomization.yaml': `namespace: mill\n${listing(['policies', ...Object.keys(millApps)])}`,
    })
    const before = render(mill, '.')
    expect(await mill.run('policy', 'import', '.')).toMatchObject({
      code: 0,
      out: expect.stringMatching(/^IMPORTED +6 p/),
    })
    const after = render(mill, '.')
    expect(accessAtEachEnd({ 'after.yaml': after })).toEqual(accessAtEachEnd({ 'before.yaml': before }))
    expect(after.match(/^kind: Deployment/gm)).toHaveLength(4)
    expect(after).not.toContain('name: default-deny')
    expect((await mill.run('policy', 'compile', '.', '--check')).code).toBe(0)
  })

  test.each([
    ['--close', './policies'],
    ['--close', '.'],
    ['a typed line', './policies'],
    ['a typed line', '.'],
  ])(
    'writes the policies of a namespace from %s beside the access file, for the directory %s',
    async (way, directory) => {
      const files = {
        ...millApps,
        'apps/store.yaml': deployment('store/bin'),
      }
      const mill = repositoryWith({
        ...files,
        'kustomization.yaml': listing(Object.keys(files)),
        '.git/HEAD': 'ref: refs/heads/main\n',
      })
      mill.write('policies/portolan-access.txt', 'namespace mill\nnamespace store\n')
      expect((await mill.run('policy', 'compile', '.')).code).toBe(0)
      mill.write('apps/yard.yaml', deployment('yard/crane'))
      mill.write('kustomization.yaml', `${mill.read('kustomization.yaml')}  - apps/yard.yaml\n`)
      const path = 'policies/portolan-access.txt'
      if (way !== '--close') mill.write(path, `${mill.read(path)}namespace yard\n`)
      const flags = way === '--close' ? ['--close', 'yard'] : []
      expect(await mill.run('policy', 'compile', directory, ...flags)).toMatchObject({ code: 0 })
      expect(Object.keys(mill.tree()).filter((file) => !/^(?:apps|policies|\.git)\//.test(file))).toEqual([
        'kustomization.yaml',
        'portolan-cluster.txt',
      ])
      expect(mill.read(path)).toContain('namespace yard')
      expect(render(mill, '.')).toMatch(/name: \S*default-deny-ingress\n +namespace: yard/)
    },
  )
})
