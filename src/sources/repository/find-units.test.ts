import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { findUnits } from './find-units'

test('kustomizations that include each other are rendered, so that their failure is reported', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'portolan-cycle-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  for (const [name, resources] of Object.entries({ base: '../prod, ../common', prod: '../base', common: '' })) {
    mkdirSync(join(directory, name))
    writeFileSync(join(directory, name, 'kustomization.yaml'), `resources: [${resources}]`)
  }
  const { roots } = await findUnits(directory)
  expect(roots.map(({ file }) => basename(dirname(file))).sort()).toEqual(['base', 'prod'])
})
