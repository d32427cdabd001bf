import { expect, test } from 'vitest'
import { hasOwnEnds, isPlainName, splitSource } from './typed-text'

test('only a name or an address may appear in the URL of the page', () => {
  const names = ['db', 'shop/Deployment/web:80', 'db.shop.svc', '10.0.0.1:53', '[fd00::1]:80', 'https://a.example/']
  const others = [
    'redis://:pw@db',
    'https://a.example/hook/t0k',
    'a.example/t0k',
    'http://a?k=1',
    'user:pw',
    'a b',
    'a\nb',
  ]
  expect([...names, ...others].filter(isPlainName)).toEqual(names)
})

test.each([
  ['shop/web db:5432', { source: 'shop/web', to: 'db:5432' }],
  ['10.0.0.1 shop/db', { source: '10.0.0.1', to: 'shop/db' }],
  ['shop/web -> shop/db:5432', { source: 'shop/web', to: 'shop/db:5432' }],
  ['web→db', { source: 'web', to: 'db' }],
  ['10.0.0.1:4711 -> 10.0.0.2:80', { to: '10.0.0.1:4711 -> 10.0.0.2:80' }],
  ['connection refused', { to: 'connection refused' }],
  ['403 Forbidden', { to: '403 Forbidden' }],
  ['i/o timeout', { to: 'i/o timeout' }],
])('%s is read as %j', (text, expected) => expect(splitSource(text)).toEqual(expected))

test('only a bare target is asked from the source of the earlier question', () => {
  const bare = ['shop/db', 'shop/svc/db:', 'db.shop.svc:5432']
  const others = ['https://shop.example.com', 'shop.example.com/reports', 'shop/web shop/db', 'a->b', 'i/o timeout']
  expect([...bare, ...others].filter(hasOwnEnds)).toEqual(others)
})
