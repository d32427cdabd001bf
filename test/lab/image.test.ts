import { cpSync, mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { mustRun } from '../kernel/run-command'
import { isOnPath } from './binaries'
import { imageFiles } from './container'
import { describeLab } from './describe-lab'
import { checkout } from './lab'

/** A base image of this machine's Node.js and a few tools, so no registry is needed. */
function copyBase(root: string) {
  const tools = ['sh', 'ln', 'env', 'tc'].map((name) => mustRun(['which', name]).trim())
  const libraries = mustRun(['ldd', process.execPath, ...tools]).match(/\/\S+(?= \()/g) ?? []
  // Node.js keeps its path, because some builds find their libraries relative to it.
  for (const path of new Set([process.execPath, ...tools, ...libraries, '/bin/sh']))
    cpSync(realpathSync(path), join(root, path))
  mkdirSync(join(root, 'usr/local/bin'), { recursive: true })
  if (process.execPath !== '/usr/local/bin/node') symlinkSync(process.execPath, join(root, 'usr/local/bin/node'))
}

/** The output of the build stage, taken from the checkout to avoid a second npm install. */
function copyApp(root: string) {
  const modules = mustRun(['npm', '--prefix', checkout, 'ls', '--omit=dev', '--all', '--parseable']).trim().split('\n')
  const paths = [
    ...imageFiles.filter((name) => name !== 'node_modules'),
    ...modules.slice(1).map((path) => relative(checkout, path)),
  ]
  mkdirSync(root, { recursive: true })
  mustRun(['env', '-C', checkout, 'cp', '-r', '--parents', ...paths, root])
}

describeLab('the Containerfile', () => {
  test.skipIf(!isOnPath('buildah'))('builds an image that runs as non-root with production dependencies only', () => {
    const directory = mkdtempSync(join(tmpdir(), 'portolan-image-'))
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
    const storage = [`--root=${directory}/store`, `--runroot=${directory}/run`, '--storage-driver=vfs']
    const buildah = (...args: string[]) => mustRun(['buildah', ...storage, ...args]).trim()
    const base = buildah('from', 'scratch')
    copyBase(buildah('mount', base))
    buildah('commit', '--rm', base, 'localhost/base')
    copyApp(join(directory, 'build/app'))
    const inputs = ['--build-arg=BASE_IMAGE=localhost/base', `--build-context=build=${directory}/build`]
    const file = `--file=${join(checkout, 'Containerfile')}`
    buildah('build', '--isolation=chroot', '--pull-never', ...inputs, file, '--tag=portolan', `${directory}/build`)

    const { Entrypoint } = JSON.parse(buildah('inspect', '--type=image', 'portolan')).OCIv1.config
    const container = buildah('from', '--pull-never', 'portolan')
    const run = (...command: string[]) => buildah('run', '--isolation=chroot', container, '--', ...command)
    expect(run(...Entrypoint, '--help')).toMatch(/agent.*controller.*broker/s)
    expect(run('portolan', 'endpoints', '--from', '/app/samples/shop')).toContain('web')
    expect(run('node', '-p', 'require("/app/node_modules/koffi") && process.getuid()')).toBe('65532')
  })
})
