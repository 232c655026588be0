// SPDX-License-Identifier: Apache-2.0

// Package kubestore is the store for production: the tables of datastore as custom resources of
// group ipam.allod.io, and the API server's time. It has no logic of assignment and no cache.
// It decides neither the activation of pools nor the labels of blocks after a change of pools:
// the collector does.
//
// # Calls
//
// Each method makes one call, with three exceptions: a LIST of several pages, an update that
// changes nothing, and a watch (a LIST, then one WATCH after another). A write is
// repeated only after the status 429, which says that the server has not handled it.
//
// # Writing
//
// Update is a PUT with UID and resourceVersion. Entry.Origin has the labels, annotations,
// finalizers, owner references and fields of other writers and other versions, and the PUT
// returns them unchanged. (The API server itself drops fields of a spec that its CRD does not
// have. Blocks keep all fields.)
//
// An update of a block, an affinity or a handle also clears metadata.managedFields. Only the
// library writes these kinds, and every reader would pay for the list of their writers.
//
// An API server does not write an unchanged object, and its revision stays. Then an earlier
// request with that revision, whose answer was lost, could still be applied (INV-7). So Update
// repeats such a PUT with an annotation.
//
// PoolStatus is a PATCH of the finalizer and a PATCH of the condition. Delete is a DELETE. All
// have the same preconditions.
//
// # Deleting
//
// If another writer's finalizer holds an object, Delete only marks the object as deleted, and
// returns an error that names the finalizer. Until the finalizer is removed, the object can
// still be read, its name is taken, and Delete returns the same error. If a pool has only our
// finalizer, the pool is deleted as soon as activation removes the finalizer.
//
// A block that is marked as deleted accepts only releases. A new allocation would disappear
// with the block (INV-1), so an update with a higher sequence is refused.
//
// # Unreadable objects
//
// An object is unreadable if it does not decode, or if its name does not match its content. Get
// returns an error for it. Lists and watches treat two groups of kinds differently.
//
// Blocks, affinities and handles are many, and the library writes them. Lists and watches log
// an unreadable object and leave it out, so that it does not stop all requests (case D15). Its
// addresses stay taken: the name exists, so a create gets ErrExists, an update gets the error
// of Get, and no release can see the addresses (INV-2). A list with Query.Strict fails instead
// and names the object. An object with a wrong name counts for nothing; no version of Allod
// writes one.
//
// Pools, reservations and the configuration are few, and operators write them. Without one of
// them the library could give out addresses that it must not. So the list fails and names the
// object (INV-14). The rules of the CRDs prevent such objects, but an object can be older than
// a rule. Then Get returns, beside the error, the entry without its spec, so that an operator
// can replace or delete the object. In a configuration only the faulty fields are lost, see
// datastore.Config.Safe.
package kubestore
