//! The request that asks an editor to report changes of modules and configurations that are not open.

use std::path::Path;

use lsp_server::Request;
use serde_json::{Value, json};

use crate::settings::Settings;
use crate::uri;

/// Returns the request that registers the file watchers, or `None` if the editor's `initialize` parameters show that it
/// does not support dynamic registration.
pub(crate) fn registration(initialize: &Value, settings: &Settings) -> Option<Request> {
    let capability = &initialize["capabilities"]["workspace"]["didChangeWatchedFiles"];
    if capability["dynamicRegistration"] != true {
        return None;
    }
    let mut patterns = vec![json!("**/*.tla"), json!("**/*.cfg")];
    // Plain glob patterns match only inside the workspace, so directories outside it need relative patterns.
    if capability["relativePatternSupport"] == true {
        let relative = |directory: &Path, pattern| json!({ "baseUri": uri::from_path(directory), "pattern": pattern });
        patterns.extend(
            settings
                .include
                .iter()
                .map(|directory| relative(directory, "*.tla")),
        );
        // Watch the whole directory, because the configuration's file name might contain glob metacharacters.
        patterns.extend(
            settings
                .configuration
                .as_deref()
                .and_then(Path::parent)
                .map(|parent| relative(parent, "*")),
        );
    }
    let watchers: Vec<_> = patterns
        .into_iter()
        .map(|pattern| json!({ "globPattern": pattern }))
        .collect();
    let registration = json!({ "id": "files", "method": "workspace/didChangeWatchedFiles", "registerOptions": { "watchers": watchers } });
    let params = json!({ "registrations": [registration] });
    Some(Request::new(
        "watch-files".to_owned().into(),
        "client/registerCapability".to_owned(),
        params,
    ))
}
