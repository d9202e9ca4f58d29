// Compares the declarations, as `require` finds them, with the types inferred from the code.

import declared = require('meridian-kms')
// tests/lint puts a copy of index.cjs there. Under its own name, index.d.cts would hide it.
import actual = require('./package/implementation.cjs')

export const implemented: declared.Cluster = new actual.Cluster('', [])
export const statics: Omit<typeof declared.Cluster, 'prototype'> = actual.Cluster

type None<Names extends never> = Names
export type UndeclaredExports = None<Exclude<keyof typeof actual, keyof typeof declared>>
export type UndeclaredMembers = None<
  Exclude<keyof InstanceType<typeof actual.Cluster>, keyof declared.Cluster>
>
