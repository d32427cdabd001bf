/** Writes every file of a release into release/. CONTRIBUTING.md describes the files and the options. */
import { execSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { Command } from 'commander'
import { errorMessageOf } from '#base/failure'
import { version } from '../../src/cli/version'
import { buildArchive } from './build-archive'
import { type Download, printFormula, printKrewManifest } from './print-manifests'
import { listFiles, writeTarball } from './write-tarball'

type ReleaseFlags = { readonly repository?: string; readonly image?: string; readonly archives?: string }

const output = resolve('release')

await new Command('npm run release --')
  .option('--repository <url>', 'GitHub repository whose release will have the files (default: use file: URLs)')
  .option('--image <name>', 'Image repository that the chart uses by default')
  .option('--archives <dir>', 'Use the archives, SBOMs and licenses in this directory instead of building them')
  .action(buildRelease)
  .parseAsync()
  .catch((error: unknown) => {
    process.stderr.write(`release: ${errorMessageOf(error)}\n`)
    process.exitCode = 1
  })

async function buildRelease({ repository, image, archives }: ReleaseFlags): Promise<void> {
  if (archives !== undefined && resolve(archives, 'x').startsWith(join(output, '/')))
    throw new Error('--archives must be outside release/, which is emptied first')
  if (repository !== undefined && !/^https?:\/\/[\w.:/-]+$/.test(repository))
    throw new Error('--repository must be a URL such as https://github.com/OWNER/NAME')
  rmSync(output, { recursive: true, force: true })
  mkdirSync(output)
  if (archives === undefined) await buildArchive(output)
  else cpSync(archives, output, { recursive: true })
  execSync('npm pack --silent --pack-destination release', { stdio: ['ignore', 'ignore', 'inherit'] })
  await packChart(image)

  const homepage = repository?.replace(/\/+$/, '')
  const downloads = listDownloads(homepage ? `${homepage}/releases/download/v${version}` : pathToFileURL(output).href)
  if (downloads.length === 0) throw new Error(`${archives} has no archive of version ${version}`)
  writeFileSync(join(output, 'portolan.yaml'), printKrewManifest(downloads, homepage))
  writeFileSync(join(output, 'portolan.rb'), printFormula(downloads, homepage))

  const names = readdirSync(output).sort()
  writeFileSync(join(output, 'checksums.txt'), names.map((name) => `${sha256Of(name)}  ${name}\n`).join(''))
  for (const name of [...names, 'checksums.txt']) console.log(`release/${name}`)
}

/** A packaged chart is a tarball of its directory. The name differs from the npm tarball's, which Helm would choose too. */
function packChart(image: string | undefined): Promise<void> {
  const members = listFiles('charts/portolan', 'portolan').map((member) => {
    if (member.name !== 'portolan/values.yaml' || image === undefined) return member
    const repository = /^(?: {2}#.*\n)* {2}repository: .*$/m
    return {
      ...member,
      data: member.data.toString().replace(repository, () => `  repository: ${JSON.stringify(image)}`),
    }
  })
  return writeTarball(join(output, `portolan-chart-${version}.tgz`), members)
}

function listDownloads(baseUrl: string): readonly Download[] {
  return readdirSync(output)
    .sort()
    .flatMap((name) => {
      const [, directory = '', of, os = '', arch = ''] = /^(portolan_(.+)_(\w+)_(\w+))\.tar\.gz$/.exec(name) ?? []
      return of === version ? [{ os, arch, directory, url: `${baseUrl}/${name}`, sha256: sha256Of(name) }] : []
    })
}

function sha256Of(name: string): string {
  return createHash('sha256')
    .update(readFileSync(join(output, name)))
    .digest('hex')
}
