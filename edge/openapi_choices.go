package edge

// The OpenAPI document makes these choices for client generators and tests:
//
//   - Answer schemas allow unknown members, or generated clients would break at the next release. Tests forbid them.
//   - NearbyStore requires its usual members, so clients need not check each one. An answer narrowed by fields is the
//     one exception to the document.
//   - Examples are whole calls (edge/openapi_examples.json), so a test can send them.
//   - info.version is the API's version. x-build names the build.
