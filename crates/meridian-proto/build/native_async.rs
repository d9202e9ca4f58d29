//! Rewrites tonic's server traits to return `impl Future`, so that they are implemented with plain
//! `async fn`.
//!
//! `#[async_trait]` adds lifetime bounds to each method, and rustc does not cache trait solving
//! under such bounds. It would prove again, for every method, that all parts of a node are `Send`
//! and `Sync`, which takes longer than type checking the rest of `meridian-node`.

/// Takes the code that tonic has generated for a package.
pub fn rewrite(generated: &str) -> String {
    let mut traits = generated.split("#[async_trait]");
    let mut code = traits.next().unwrap_or_default().to_owned();
    for text in traits {
        let (body, after) = text.split_once("\n    }\n").expect("a trait ends");
        let mut methods = body.split("async fn ");
        code += methods.next().unwrap_or_default();
        for method in methods {
            let (head, rest) = method.split_once(") -> ").expect("a method has a result");
            let (result, rest) = rest.split_once(';').expect("a method has no body");
            code += &format!("fn {head}) -> impl Future<Output = {result}> + Send;{rest}");
        }
        code += &format!("\n    }}\n{after}");
    }
    code
}

/// The same for one top-level module of a package, if it was generated.
pub fn rewrite_module(generated: &str, module: &str) -> String {
    let Some(start) = generated.find(&format!("pub mod {module} {{")) else {
        return generated.to_owned();
    };
    let (before, rest) = generated.split_at(start);
    let (body, after) = rest.split_at(rest.find("\n}\n").expect("a module ends"));
    [before, &rewrite(body), after].concat()
}
