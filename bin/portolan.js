#!/usr/bin/env node
const { existsSync } = require('node:fs')
const { cacheDirectory, dist, loadChunk } = require('./load-chunk.js')

if (existsSync(cacheDirectory)) loadChunk('./main.js')
else if (existsSync(`${dist}/main.js`)) {
  // The package was built with another Node.js version. From 22.1, Node keeps a cache of its own.
  require('node:module').enableCompileCache?.()
  require(`${dist}/main.js`)
} else {
  process.stderr.write('portolan: this checkout is not built yet; run `npm run setup` in it\n')
  process.exitCode = 2
}
