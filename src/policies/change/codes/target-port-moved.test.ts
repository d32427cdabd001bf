import { expect, test } from 'vitest'
import { gitOpsChange } from '../../../../test/support/gitops-change'

async function codesAfterMove(policyFiles: string[]): Promise<string[]> {
  const { edit, reviewUnrecorded } = gitOpsChange('flux')
  // No setting declares a client of the database.
  const withoutClient = (text: string): string => text.replace('postgres://db:5432', 'none')
  edit('apps/shop/app.yaml', withoutClient, 'base')
  edit('apps/shop/app.yaml', (text) => withoutClient(text).replaceAll(/(container|target)Port: 5432/g, '$1Port: 6432'))
  for (const name of policyFiles)
    edit(`policies/shop/shop.${name}-deployment.networkpolicy.yaml`, (text) =>
      text.replace('{port: 5432, protocol: TCP}', '$&, {port: 6432, protocol: TCP}'),
    )
  return (await reviewUnrecorded()).items.map(({ code }) => code)
}

test.each([[[]], [['db']], [['api']]])(
  'a moved target port is an item while a rule stays behind: %j',
  async (edited) => {
    expect(await codesAfterMove(edited)).toEqual(['target-port-moved'])
  },
)

test('a target port that moves with the rules of both ends is no item', async () => {
  expect(await codesAfterMove(['db', 'api'])).toEqual([])
})
