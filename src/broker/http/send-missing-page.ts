/** The response to a browser that opens an unknown path. */
import type { FastifyReply } from 'fastify'

export function sendMissingPage(reply: FastifyReply, path: string): FastifyReply {
  // A relative link also works behind a proxy that adds a prefix.
  const home = '../'.repeat(Math.max(0, path.split('/').length - 2)) || './'
  return reply
    .code(404)
    .type('text/html; charset=utf-8')
    .send(`<!doctype html>
<html lang="en">
<meta name="color-scheme" content="light dark">
<title>Page not found · Portolan</title>
<h1>This page does not exist</h1>
<p><a href="${home}">Open Portolan</a></p>
</html>
`)
}
