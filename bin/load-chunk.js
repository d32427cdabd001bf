/** Loads the built program with V8's code cache. It is CommonJS, because Node 20 has no cache for ES modules. */
const { isAscii } = require('node:buffer')
const { existsSync, readFileSync } = require('node:fs')
const { join } = require('node:path')
const { Script } = require('node:vm')

const dist = join(__dirname, '..', 'dist')
/** Compiled code is valid for one V8 version. V8 also rejects it if its own flags differ. */
const cacheDirectory = join(dist, 'code-cache', `${process.versions.v8}-${process.platform}-${process.arch}`)
const chunks = new Map()

const [opening, closing] = ['(function (exports, require, module, __filename, __dirname) {', '\n})'].map((text) =>
  Buffer.from(text),
)

/** The build writes ASCII, which needs no decoding. Joining strings instead of bytes would copy the source again. */
function wrap(code) {
  return Buffer.concat([opening, code, closing]).toString(isAscii(code) ? 'latin1' : 'utf8')
}

/** Like `require`, but with the compiled code that scripts/make-code-cache.mjs saved for a chunk in dist/. */
function loadChunk(request) {
  if (!request.startsWith('./')) return require(request)
  const name = request.slice(2)
  if (!chunks.has(name)) {
    const [filename, cached] = [join(dist, name), join(cacheDirectory, `${name}.bin`)]
    const source = wrap(readFileSync(filename))
    const script = new Script(source, { filename, cachedData: existsSync(cached) ? readFileSync(cached) : undefined })
    const chunk = { exports: {}, script }
    chunks.set(name, chunk)
    script.runInThisContext().call(chunk.exports, chunk.exports, loadChunk, chunk, filename, dist)
  }
  return chunks.get(name).exports
}

module.exports = { cacheDirectory, chunks, dist, loadChunk }
