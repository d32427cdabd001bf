/** Writes gzipped tarballs that depend only on the names and contents of their files. */
import { createWriteStream, readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { createGzip } from 'node:zlib'
import { pack } from 'tar-stream'

export type Member = { readonly name: string; readonly data: Buffer | string; readonly isExecutable?: boolean }

/** Reads a file or a whole directory, which gets the path `name` in the tarball. */
export function listFiles(path: string, name: string = path): readonly Member[] {
  if (!statSync(path).isDirectory()) return [{ name, data: readFileSync(path) }]
  return readdirSync(path)
    .sort()
    .flatMap((child) => listFiles(join(path, child), `${name}/${child}`))
}

export async function writeTarball(path: string, members: readonly Member[]): Promise<void> {
  const tar = pack()
  const mtime = new Date('2000-01-01T00:00:00Z')
  for (const { name, data, isExecutable } of members)
    tar.entry({ name, mtime, mode: isExecutable ? 0o755 : 0o644 }, data)
  tar.finalize()
  await pipeline(tar, createGzip(), createWriteStream(path))
}
