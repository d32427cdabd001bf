/** Records the npm packages whose code is copied into dist/, for their licenses and for the SBOM of a release. */
import { copyFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/**
 * A bundler plugin that writes dist/licenses/NAME@VERSION/ with each package's license files and a summary.
 *
 * @param {readonly string[]} others Bundled packages that the bundler does not list as modules
 * @returns {{ name: string, generateBundle: (options: unknown, bundle: Record<string, object>) => void }}
 */
export function listBundledPackages(others = []) {
  return {
    name: 'list-bundled-packages',
    generateBundle(_, bundle) {
      const modules = Object.values(bundle).flatMap(({ moduleIds = [] }) => moduleIds)
      const packages = modules.flatMap((id) => /^.*node_modules[\\/](?:@[^\\/]+[\\/])?[^\\/]+/.exec(id) ?? [])
      for (const directory of new Set([...packages, ...others.map((name) => join('node_modules', name))]))
        copyLicense(directory, join('dist', 'licenses'))
    },
  }
}

export function copyLicense(directory, licenses) {
  const { name, version, license } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'))
  const target = join(licenses, `${name.replace('/', '+')}@${version}`)
  mkdirSync(target, { recursive: true })
  writeFileSync(join(target, 'component.json'), `${JSON.stringify({ name, version, license })}\n`)
  for (const file of readdirSync(directory).filter((one) => /^(?:licen[cs]e|notice|copying)/i.test(one)))
    copyFileSync(join(directory, file), join(target, `${file.replace(/\.(?:md|txt)$/i, '')}.txt`))
}
