/** Locates the samples, next to the built program or its sources. */
import { existsSync } from 'node:fs'
import { dirname, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Failure } from '#base/failure'

/** Returns a path that the user can type from the current directory. */
export function sampleDirectory(name: 'demo' | 'shop' | 'recorded-day'): string {
  const places = placesOf(name)
  const found = places.find((place) => existsSync(place))
  if (found === undefined) {
    throw new Failure(
      'input.unreadable',
      `the sample ${name} is missing from this installation (looked in ${places[0]}); install Portolan again`,
    )
  }
  const near = relative(process.cwd(), found)
  return near.startsWith('..') ? found : near
}

/** Adds the location of the samples to a help text that uses them, unless they are in the current directory. */
export function withSamplesNote(help: string): string {
  if (!help.includes(' samples/') || existsSync('samples/shop')) return help
  const found = placesOf('shop').find((place) => existsSync(place))
  if (found === undefined) return help
  return `${help}\nRun the examples that use samples/ in this directory:\n  ${dirname(dirname(found))}\n`
}

function placesOf(name: string): readonly string[] {
  return [`../samples/${name}`, `../../samples/${name}`].map((place) => fileURLToPath(new URL(place, import.meta.url)))
}
