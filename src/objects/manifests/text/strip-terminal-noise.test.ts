import { expect, test } from 'vitest'
import { stripTerminalNoise } from './strip-terminal-noise'

test('an error of kubectl among the objects is a gap that names the error as its reason', () => {
  const text = 'kind: List\nitems: []\nError from server (Forbidden): networkpolicies is forbidden\n'
  expect(stripTerminalNoise(text, 'dump.yaml').gaps).toMatchObject([
    { message: 'dump.yaml:3 has an error from kubectl in place of some objects' },
  ])
})
