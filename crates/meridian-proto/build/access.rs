//! Writes a constant for each operation on the cluster itself, from its option `access`.

use prost_reflect::{DescriptorPool, DynamicMessage, ReflectMessage as _};

use crate::PACKAGE;
use crate::schema::{extension, pascal_case, snake_case, text};

/// Key policies decide about these. Each method of any other service must declare a permission.
const KEY_SERVICES: [&str; 2] = ["KeyManagement", "KeySets"];

pub fn generate(pool: &DescriptorPool) -> String {
    let (access, http_only) = (extension(pool, "access"), extension(pool, "http_only"));
    let mut operations = Vec::new();
    for file in pool.files().filter(|it| it.package_name() == PACKAGE) {
        for service in file
            .services()
            .filter(|it| !KEY_SERVICES.contains(&it.name()))
        {
            for method in service.methods() {
                let options = method.options();
                let option = options.get_extension(&access);
                let option = option.as_message().expect("a message");
                let path = format!("/{}/{}", service.full_name(), method.name());
                operations.push(operation(method.name(), Some(&path), option));
            }
        }
        let options = file.options();
        for option in options.get_extension(&http_only).as_list().expect("a list") {
            let option = option.as_message().expect("a message");
            let name = text(option, "name").expect("an HTTP-only operation has a name");
            operations.push(operation(&name, None, option));
        }
    }
    let (names, constants): (Vec<String>, String) = operations.into_iter().unzip();
    let names = names.join(", ");
    format!("{constants}pub const ALL: &[ControlOperation] = &[{names}];\n")
}

/// The name of the constant, and its definition.
fn operation(method: &str, grpc_path: Option<&str>, access: &DynamicMessage) -> (String, String) {
    let constant = snake_case(method).to_uppercase();
    let name = text(access, "name").unwrap_or_else(|| method.to_owned());
    let permission = match permission_name(access).as_str() {
        "UNSPECIFIED" => {
            panic!("{method} has no permission: add `option (access) = {{permission: …}};`")
        }
        "PUBLIC" => "Public".to_owned(),
        "AUTHENTICATED" => "Authenticated".to_owned(),
        action => format!(
            "Action(\"meridian:{}\")",
            pascal_case(&action.to_lowercase())
        ),
    };
    let (http, emulated) = (routes(access, "http"), routes(access, "emulated"));
    let definition = format!(
        "pub const {constant}: ControlOperation = ControlOperation {{
            name: {name:?},
            permission: Permission::{permission},
            grpc_path: {grpc_path:?},
            http: &[{http}],
            emulated: &[{emulated}],
        }};\n"
    );
    (constant, definition)
}

fn permission_name(access: &DynamicMessage) -> String {
    let field = access.descriptor().get_field_by_name("permission");
    let field = field.expect("options.proto defines it");
    let number = access.get_field(&field).as_enum_number();
    let value = number.and_then(|it| field.kind().as_enum()?.get_value(it));
    value.expect("a value of the enum").name().to_owned()
}

fn routes(access: &DynamicMessage, field: &str) -> String {
    let list = access
        .get_field_by_name(field)
        .expect("options.proto defines it");
    let routes = list.as_list().expect("a list").iter().map(|route| {
        match route.as_str().and_then(|it| it.split_once(" /")) {
            Some((method @ ("GET" | "POST" | "PUT" | "PATCH" | "DELETE"), path)) => {
                format!("Route {{ method: {method:?}, path: \"/{path}\" }}")
            }
            _ => panic!("{route:?} is not a route such as \"GET /regions\""),
        }
    });
    routes.collect::<Vec<_>>().join(", ")
}
