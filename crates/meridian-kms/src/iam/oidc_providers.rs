//! The operations of IAM on OpenID Connect providers.

use meridian_iam::signature::date;

use super::plan::QueryContext;
use super::tags::{self, KeyCase};
use super::xml::Xml;
use super::{IamError, QueryRequest};
use crate::identity::{Account, OidcProvider};

const ARN: &str = "OpenIDConnectProviderArn";
const CLIENT_IDS_MAX: usize = 100;
const THUMBPRINTS_MAX: usize = 5;

/// The resource that policies are asked about, if the operation is one of these.
pub(super) fn resource(cx: &QueryContext<'_>) -> Option<String> {
    let name = match cx.request.action() {
        "CreateOpenIDConnectProvider" => OidcProvider::name_of(cx.request.get("Url")?)?,
        "ListOpenIDConnectProviders" => "*",
        other if other.contains("OpenIDConnect") => return cx.request.get(ARN).map(str::to_owned),
        _ => return None,
    };
    Some(cx.arn("oidc-provider", "/", name))
}

pub(super) fn create(account: &mut Account, cx: &QueryContext<'_>) -> Result<Xml, IamError> {
    let url = cx.request.required("Url")?;
    let name = OidcProvider::name_of(url)
        .ok_or_else(|| IamError::validation("Invalid Open ID Connect Provider URL"))?;
    let mut provider = OidcProvider {
        arn: cx.arn("oidc-provider", "/", name),
        client_ids: Vec::new(),
        thumbprints: thumbprints(cx.request)?,
        created: cx.now.whole_seconds(),
        tags: tags::given(cx.request, KeyCase::Significant)?,
    };
    for id in cx.request.list("ClientIDList", "") {
        insert_client_id(&mut provider, id)?;
    }
    if account.oidc_providers.contains_key(name) {
        return Err(IamError::already_exists(format!(
            "Provider with url {url} already exists."
        )));
    }
    let mut xml = Xml::default();
    xml.text(ARN, &provider.arn);
    if !provider.tags.is_empty() {
        xml.tags(&provider.tags);
    }
    account.oidc_providers.insert(name.to_owned(), provider);
    Ok(xml)
}

pub(super) fn get(account: &mut Account, cx: &QueryContext<'_>) -> Result<Xml, IamError> {
    let (name, provider) = find(account, cx.request)?;
    let mut xml = Xml::default();
    xml.text("Url", name);
    xml.texts("ClientIDList", &provider.client_ids);
    xml.texts("ThumbprintList", &provider.thumbprints);
    xml.text("CreateDate", date(provider.created.0));
    xml.tags(&provider.tags);
    Ok(xml)
}

pub(super) fn list(account: &Account) -> Xml {
    let (mut xml, providers) = (Xml::default(), account.oidc_providers.values());
    xml.list("OpenIDConnectProviderList", providers, |xml, it| {
        xml.text("Arn", &it.arn)
    });
    xml
}

pub(super) fn delete(account: &mut Account, cx: &QueryContext<'_>) -> Result<Xml, IamError> {
    let name = find(account, cx.request)?.0.clone();
    account.oidc_providers.remove(&name);
    Ok(Xml::default())
}

pub(super) fn add_client_id(account: &mut Account, cx: &QueryContext<'_>) -> Result<Xml, IamError> {
    let id = cx.request.required("ClientID")?;
    insert_client_id(find(account, cx.request)?.1, id)?;
    Ok(Xml::default())
}

pub(super) fn remove_client_id(
    account: &mut Account,
    cx: &QueryContext<'_>,
) -> Result<Xml, IamError> {
    let id = cx.request.required("ClientID")?;
    let (_, provider) = find(account, cx.request)?;
    provider.client_ids.retain(|it| it != id);
    Ok(Xml::default())
}

pub(super) fn update_thumbprints(
    account: &mut Account,
    cx: &QueryContext<'_>,
) -> Result<Xml, IamError> {
    find(account, cx.request)?.1.thumbprints = thumbprints(cx.request)?;
    Ok(Xml::default())
}

pub(super) fn tags(account: &mut Account, cx: &QueryContext<'_>) -> Result<Xml, IamError> {
    let (_, provider) = find(account, cx.request)?;
    tags::serve(&mut provider.tags, cx.request, KeyCase::Significant)
}

/// The provider of a request, with its name.
fn find<'a>(
    account: &'a mut Account,
    request: &QueryRequest,
) -> Result<(&'a String, &'a mut OidcProvider), IamError> {
    let arn = request.required(ARN)?;
    let mut providers = account.oidc_providers.iter_mut();
    providers.find(|(_, it)| it.arn == arn).ok_or_else(|| {
        let verb = request.action().trim_end_matches("OpenIDConnectProvider");
        IamError::no_such_entity(match verb {
            "Delete" | "Tag" | "Untag" => format!("OpenId connect Provider {arn} cannot be found."),
            _ => format!("OpenIDConnect Provider not found for arn {arn}"),
        })
    })
}

fn insert_client_id(provider: &mut OidcProvider, id: &str) -> Result<(), IamError> {
    if provider.client_ids.iter().any(|it| it == id) {
        return Ok(());
    }
    if provider.client_ids.len() >= CLIENT_IDS_MAX {
        return Err(IamError::limit_exceeded(format!(
            "Cannot exceed quota for ClientIdsPerOpenIdConnectProvider: {CLIENT_IDS_MAX}"
        )));
    }
    provider.client_ids.push(id.to_owned());
    Ok(())
}

fn thumbprints(request: &QueryRequest) -> Result<Vec<String>, IamError> {
    let given = || request.list("ThumbprintList", "");
    if given().count() > THUMBPRINTS_MAX {
        return Err(IamError::invalid_input(format!(
            "Thumbprint list must contain fewer than {THUMBPRINTS_MAX} entries."
        )));
    }
    Ok(given().map(str::to_owned).collect())
}
