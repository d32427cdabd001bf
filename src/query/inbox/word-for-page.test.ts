import { expect, test } from 'vitest'
import { wordForPage } from './word-for-page'

test.each([
  [
    'To keep that traffic, add --allow 0123abcd --allow 4567abcd.\nTo block it too, add --deny 0123abcd --deny 4567abcd.',
    'To keep that traffic, allow it first.\nTo block it too, block it first.',
  ],
  [
    "To keep that range blocked, pass --never 'shop/* -> 10.0.0.0/8' instead.",
    "To keep that range blocked, state the guarantee 'shop/* -> 10.0.0.0/8' instead.",
  ],
  [
    "if that is a mistake, undo it with --remove 'shop/web -> shop/db:1'",
    'if that is a mistake, remove it on the page of its workload',
  ],
  ['an exception needs --except', 'make an exception to the guarantee first'],
])('a page names no flag in %j', (message, worded) => {
  expect(wordForPage(message)).toBe(worded)
})

test('the flag for an input stays, because a page cannot add one', () => {
  expect(wordForPage('add --download or --charts')).toBe('add --download or --charts')
})
