import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { startFilteringProxy } from './filtering-proxy'

test.each([
  ['an allowed host', true, true, 200],
  ['another host', false, true, 403],
  ['a client without the password', true, false, 407],
])('a tunnel for %s gets the right status', async (_title, isAllowed, hasPassword, status) => {
  let connections = 0
  const echo = createServer((socket) => {
    connections++
    socket.on('error', () => undefined).pipe(socket)
  })
  await once(echo.listen(0, '127.0.0.1'), 'listening')
  const proxy = await startFilteringProxy(() => isAllowed, {})
  onTestFinished(() => {
    proxy.close()
    echo.close()
  })
  const { origin, username, password } = new URL(proxy.variables.HTTPS_PROXY ?? '')
  const headers = hasPassword ? { 'proxy-authorization': `Basic ${btoa(`${username}:${password}`)}` } : {}
  const path = `127.0.0.1:${(echo.address() as AddressInfo).port}`
  const connecting = request(origin, { method: 'CONNECT', path, headers }).end()
  const [{ statusCode }, socket] = (await once(connecting, 'connect')) as [IncomingMessage, Socket]
  if (statusCode === 200) socket.write('ping')
  const [reply] = statusCode === 200 ? await once(socket, 'data') : []
  socket.destroy()
  expect([statusCode, reply?.toString(), connections]).toEqual(
    status === 200 ? [200, 'ping', 1] : [status, undefined, 0],
  )
})
