import { expect, test } from 'vitest'
import { failingPartOfName } from './closest-name-rule'

test.each([
  [['*.example.net'], 'files.eu.example.net', 'matches one label, and files.eu.example.net has 2'],
  [['*.example.net'], 'Example.net.', 'matches the names below example.net, but not that name'],
  [['api.example.net', 'api.eu.example.net'], 'files.eu.example.net', 'it allows api.eu.example.net, and not'],
  [['api.github.com', 'api.stirpe.com'], 'api.stripe.com', 'it allows api.stirpe.com, which nearly matches'],
  [['*.exmaple.net'], 'files.example.net', 'it allows *.exmaple.net, which nearly matches'],
])('%j fails for %s', (patterns, name, why) => {
  expect(failingPartOfName(patterns, name)?.why).toContain(why)
})

test('a rule for another domain is not meant for the name', () => {
  expect(failingPartOfName(['*.example.net'], 'files.other.net')).toBeUndefined()
})
